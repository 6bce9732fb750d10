using System.Collections.Immutable;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

// Some choices depend on the whole query. The first attempt makes the plain ones, which stored plans rely on, and the
// query is bound again if it needs others.
public sealed partial class Binder
{
    private readonly Approach _approach;

    /// <summary>The approach that the query has needed so far.</summary>
    private Approach _needed;

    /// <summary>Whether an error would be that of a stored definition, which has had its own attempts.</summary>
    private bool _isLookingUp;

    private bool _repeatsSubquery;

    private static T Attempt<T>(BindContext context, Func<Binder, T> bind)
    {
        for (var approach = new Approach { ClockStep = context.ClockStep }; ;)
        {
            var binder = new Binder(context, approach);
            try
            {
                var result = bind(binder);
                approach = binder.NextApproach(null);
                if (approach == binder._approach)
                    return result;
            }
            catch (SqlException e) when (!binder._isLookingUp && binder.NextApproach(e) != binder._approach)
            {
                approach = binder.NextApproach(e);
            }
        }
    }

    private Approach NextApproach(SqlException? error)
    {
        // An error may be the missing watermark.
        if (!_approach.ExpandsViews && MustExpandViews())
            return _needed with { ExpandsViews = true };
        if (_repeatsSubquery && error?.State is SqlState.GroupingError or SqlState.SyntaxError)
            return _needed with { MergesSubqueries = true };
        return error?.State == SqlState.TooComplex && _relations > 0 ? _needed with { Shares = true } : _needed;
    }

    private sealed record Approach
    {
        /// <summary>Whether materialized views are computed, and not read from their topics.</summary>
        public bool ExpandsViews { get; init; }

        /// <summary>Whether each view and WITH query is computed once, and not for each place that names it.</summary>
        public bool Shares { get; init; }

        /// <summary>Whether subqueries with the same text over the same row are one expression.</summary>
        public bool MergesSubqueries { get; init; }

        /// <inheritdoc cref="QueryPlan.ClockStep"/>
        public long? ClockStep { get; init; }

        /// <summary>The names in FROM that need a <see cref="ScopeColumn.IsWitness"/>.</summary>
        public ImmutableHashSet<string> Witnessed { get; init; } = [];
    }
}
