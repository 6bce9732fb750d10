using System.Data.Common;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Words a refused row for the user of a pipeline: its table, key and column, and what to do.</summary>
/// <param name="isCopying">Whether the row is of a copy, so that another copy alone cannot help.</param>
internal sealed class Refusals(Database database, bool isCopying)
{
    private const int MaxShownChars = 500;

    private string Pipeline => database.Settings.Connector;

    /// <summary>The old database must stay as its application needs it, so a way back advises no other type.</summary>
    private bool IsWayBack => database.Settings.WayBack is not null;

    private string Correction => IsWayBack ? "correct the row in the new database"
        : "change the table in the target or the row in the source";

    /// <summary>No transaction may be open.</summary>
    public async Task<TableRefusedException> OfAsync(
        JournalTable table, SinkRecord record, SinkRecordException refusal, CancellationToken cancellation)
    {
        var (failure, drift) = (database.FailureOf(refusal), refusal.InnerException as TargetDriftException);
        if (refusal.InnerException is MissingRowException)
            return TableRefusedException.CopyOf(table.FullName, CopyReasons.MissingRow);
        if (record.Key.IsNull && record.Kind != ChangeKind.Truncate && !database.Settings.TakesKeyless)
            return new(table.FullName, $"table {table.FullName} has no key, so its changes cannot be applied", refusal)
            { Remedy = ThenCopy("give it a primary key that is not deferrable in the source", table) };
        var column = refusal.Field ?? (failure is null ? null : await ColumnsAsync(record, refusal, cancellation));
        var problem = Problem(table, KeyOf(record), column, drift?.Message ?? failure?.Message ?? refusal.Message);
        if (refusal.InnerException is TooLargeException)
            return new(table.FullName, problem, refusal)
            {
                Remedy = "shorten the value in the source and resync the table, or run " + Remedy.Alter(
                    Pipeline, "--exclude-columns", CommandOption.PatternOf($"{table.Name}.{column}")),
            };
        if (drift is null && !IsWayBack
            && await CastAsync(table, record, column, refusal, cancellation) is { } option)
            return new(table.FullName, problem, refusal)
            { Remedy = "run " + Remedy.Command(RemedyCommand.Alter, Pipeline, option) };
        var needsOnlyCopy = !isCopying && (drift is not null || failure is { ViolatesUniqueKey: true });
        return new(table.FullName, problem, refusal) { Remedy = needsOnlyCopy ? null : ThenCopy(Correction, table) };
    }

    public TableRefusedException Of(JournalTable table, RecordFailure failure) =>
        Of(table, PayloadOf(failure.Raw.Key), failure.Field, failure.Reason, failure.Error);

    public TableRefusedException Of(JournalTable table, string? key, string? column, string reason, Exception cause) =>
        new(table.FullName, Problem(table, key, column, reason), cause) { Remedy = ThenCopy(Correction, table) };

    /// <summary>For a refusal whose row is unknown.</summary>
    public Exception OfBatch(IReadOnlyList<JournalTable> tables, ConnectorException error) => tables is [var only]
        ? Of(only, key: null, column: null, error.Problem, error)
        : new ConnectorException(
            $"the target refuses a row of {string.Join(" or ", tables.Select(it => it.FullName))}: {error.Problem}",
            $"{Correction}, and run " + Remedy.Resync(Pipeline), error);

    private static string Problem(JournalTable table, string? key, string? column, string reason) =>
        $"the target refuses {(key is null ? "a row" : $"the row with key {Shortened(key)}")} of table {table.FullName}"
        + (column is { Length: > 0 } ? $", column {column}" : "") + $": {Shortened(reason).ReplaceLineEndings(" ")}";

    private static string Shortened(string text) => text.Length > MaxShownChars ? text[..MaxShownChars] + "..." : text;

    public static string? KeyOf(SinkRecord record) => record.Key.Struct is not { Schema.Fields: { } fields } key
        ? record.Key.Text
        : string.Join(", ", fields.Select(field => $"{field.Name}="
            + (RecordField.VerbatimOf(record, field.Name)?.Verbatim ?? Logical.Text(field.Schema, key[field.Name]))));

    private static string? PayloadOf(byte[]? key)
    {
        try
        {
            return key is null ? null : JsonElement.Parse(key).GetProperty("payload").GetRawText();
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return Encoding.UTF8.GetString(key!); // The key has no schema beside it.
        }
    }

    private Remedy ThenCopy(string change, JournalTable table) =>
        $"{change}, and run " + Remedy.Resync(Pipeline, table.FullName);

    /// <summary>The option with which a column of another product takes a refused value; null if none does.</summary>
    private async Task<CommandOption?> CastAsync(
        JournalTable table, SinkRecord record, string? name, Exception refusal, CancellationToken cancellation)
    {
        var failure = database.FailureOf(refusal);
        if (refusal.InnerException is ConversionException { Loss: Loss.Rounding }
            && CastAdvice.CanCutDigit(record, name))
            return new("--time-digits", "6");
        var isOfConstraint = refusal.InnerException is DbException { SqlState: ['2', '3', ..] };
        if (name is null || (isOfConstraint && failure?.ViolatesNotNull != true) || record.Row is not { } row
            || CastColumns.SourceOf(database) is null)
            return null;
        var tables = new Tables(database, _ => { }, mayChange: false);
        var layout = await tables.BindAsync(record, Operation.Upsert, cancellation);
        if (layout?.Columns.FirstOrDefault(it => it.Name == database.Folded(name))
            is not { Origin: { } origin } column)
            return null;
        name = layout.Fields[Array.IndexOf(layout.Columns, column)].Name;
        var advice = new CastAdvice(table.FullName, column, origin, layout.Keys.Any(key => key.Name == name));
        var at = row.Schema.IndexOf(name);
        return isOfConstraint ? advice.AllowingNull : row.Values[at] is { IsNull: false, IsUnchanged: false } value
            ? advice.For(DataType.Of(row.Schema.Fields?[at].Schema), value, database.Dialect) : null;
    }

    private async Task<string?> ColumnsAsync(SinkRecord record, Exception refusal, CancellationToken cancellation)
    {
        var tables = new Tables(database, _ => { }, mayChange: false);
        if (record.Row is null || await tables.BindAsync(record, Operation.Upsert, cancellation) is not { } layout)
            return null;
        var row = new Row(record, layout.Available(record));
        return string.Join(", ", await database.RefusedColumnsAsync(row, refusal.InnerException, cancellation));
    }
}
