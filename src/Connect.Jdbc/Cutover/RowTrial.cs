using System.Diagnostics;
using Millrace.Client;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Connect.Jdbc.Cutover;

/// <summary>
/// Takes the first rows of each table through the conversions for another product, within a time. It writes nothing.
/// Single use.
/// </summary>
internal sealed class RowTrial(Database database, ICopySource source, SinkPipeline pipeline) : IAsyncDisposable
{
    /// <summary>A view reads about a megabyte at a time.</summary>
    private const int MaxReads = 4;
    private const int TotalSeconds = 15;

    /// <summary>The first refusal of each column, by its full name.</summary>
    private readonly Dictionary<string, string> _refused = [];
    private ISourceSnapshot? _view;

    public async Task<List<Finding>> RunAsync(CancellationToken cancellation)
    {
        if (CastColumns.SourceOf(database) is null)
            return [];
        var described = await source.DescribeAsync(cancellation);
        var translated = await new CastColumns(database).ReadAsync(described, cancellation);
        var (time, partial) = (Stopwatch.StartNew(), new List<string>());
        foreach (var table in translated.OrderBy(it => it.Difference.Table.Described.Table.EstimatedRows))
        {
            if (time.Elapsed.TotalSeconds < TotalSeconds && await TryAsync(table, cancellation))
                continue;
            partial.Add(table.Difference.Table.FullName);

            // A read that is given up can end its session, and so its view.
            await DisposeAsync();
        }
        var found = _refused.Select(it => new Finding("values_refused",
            $"the target would refuse a value of {it.Key}: {it.Value}", "correct it in the source")).ToList();
        if (partial.Count > 0)
            found.Add(new("values_not_counted", $"the conversions are tried with {MaxReads} MB of a table and for "
                + $"{TotalSeconds} s in all, so not with all rows of {NameList.Of(partial)}", "none is needed")
            { Severity = Severity.Hint });
        return found;
    }

    public async ValueTask DisposeAsync()
    {
        await using (_view)
            _view = null;
    }

    /// <summary>Returns whether it has read all rows.</summary>
    private async Task<bool> TryAsync(TranslatedTable table, CancellationToken cancellation)
    {
        // The target has no record of its tables yet.
        var known = new FollowedTable(table.Creation.Table, []);
        database.WithOriginsAsync = (described, _) =>
            Task.FromResult(new CastColumns(database).WithOrigins(described, table.Creation.Product, known));
        var (tables, reads) = (new Tables(database, _ => { }, mayChange: false), 0);
        var viewed = table.Difference.Table.Described.Table;
        _view ??= await source.OpenViewAsync(readers: 1, cancellation);
        await foreach (var changes in _view.ReadAsync(viewed, condition: null, cancellation))
        {
            if (reads++ == MaxReads)
                return false;
            foreach (var change in changes)
            {
                if (pipeline.Convert(new TopicPartition(change.Topic, 0), change).Record is { } record
                    && await tables.BindAsync(record, Operation.Upsert, cancellation) is { } layout)
                    Try(viewed.Names, new Row(record, layout));
            }
        }
        return true;
    }

    private void Try(JournalTable table, Row row)
    {
        for (var column = 0; column < row.Layout.Columns.Length; column++)
        {
            try
            {
                row.ConstantAt(column, database.Dialect);
            }
            catch (SinkRecordException refusal)
            {
                _refused.TryAdd($"{table.FullName}.{row.Layout.Fields[column].Name}",
                    refusal.Message + (Refusals.KeyOf(row.Record) is { } key ? $" (key {key})" : ""));
            }
        }
    }
}
