using Millrace.Connect;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;

namespace Millrace.Pipelines.Rules.Casts.Syntax;

/// <summary>A sink that applies cast rules between products.</summary>
internal interface ICastTarget
{
    /// <summary>Checks the rules, and counts the values that the target would refuse. It changes nothing.</summary>
    Task<List<Finding>> CheckCastsAsync(ConnectorConfig sink, CastSurvey survey, CancellationToken cancellation);
}

/// <param name="Source">It is not open yet.</param>
/// <param name="Tables">The tables that are to be copied.</param>
/// <param name="FilterOf">Gives a table's row filter in the source's SQL; null for none.</param>
internal sealed record CastSurvey(
    ITableScanner Source, IReadOnlyList<DescribedTable> Tables, Func<DescribedTable, string?> FilterOf);
