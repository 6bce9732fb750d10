using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Journal;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Readers;

/// <summary>Hides a reader's columns in the changes of one table, whatever schemas they have. Owned by one task.
/// </summary>
/// <param name="table">Only its names are used.</param>
/// <param name="reader">The pipeline's name in commands.</param>
internal sealed class ReaderTable(TableDefinition table, HiddenColumns hidden, string reader)
{
    private const int MaxSchemas = 64;

    private readonly Dictionary<Schema, RowMask?> _masks = new(ReferenceEqualityComparer.Instance);

    private JsonRecords Json => field ??= new(withSchemas: true, replaceNull: false) { AllowsLostValues = true };

    /// <exception cref="ConnectorException">The change cannot have the reader's masks.</exception>
    public ChangeEntry Apply(ChangeEntry change)
    {
        if (change is { Row: { } row, Table: { } names })
        {
            return MaskOf(Json.SchemaOf(row.Definition.ValuePrefix)) is { } cells
                ? new ChangeEntry(names, cells.Apply(row)) : change;
        }

        var value = change.Record.ValueBytes;
        if (value.IsNull)
            return change;
        var envelope = value.Prefix is { } prefix ? Json.SchemaOf(prefix) : Json.Read(prefix: null, value.Own).Schema;
        return MaskOf(envelope) is { } mask ? change with { Record = mask.Apply(change.Record) } : change;
    }

    /// <summary>Returns null if the schema has no hidden column.</summary>
    private RowMask? MaskOf(Schema? envelope)
    {
        if (envelope is not null && _masks.TryGetValue(envelope, out var known))
            return known;
        if (envelope?.Fields?.FirstOrDefault(it => it.Name == "after")?.Schema is not { Type: "struct" } row)
            throw new ConnectorException($"the journal has a change of {table.FullName} whose columns cannot be masked",
                "run " + Remedy.Resync(reader, table.FullName));
        if (_masks.Count >= MaxSchemas)
            _masks.Clear();
        List<RowMask.Column> columns = [.. (row.Fields ?? []).Select(ColumnOf)];
        return _masks[envelope] = columns.Exists(it => it.IsHidden) ? new RowMask(envelope, columns) : null;
    }

    /// <summary>The capture has applied hashes and truncations, which all of its readers have.</summary>
    private RowMask.Column ColumnOf(Field field)
    {
        var rule = hidden.RuleOf(table, field.Name);
        if (rule?.Kind == ColumnRuleKind.Exclude)
            return new(field.Name, Schema: null, Constant: null);
        if (rule?.Kind != ColumnRuleKind.Mask || field.Schema.Parameters?.Any(it => it.Key == "masked") == true)
            return new(field.Name, field.Schema, Constant: null);
        var zero = field.Schema.Type switch
        {
            "int8" or "int16" or "int32" or "int64" => "0",
            "float" or "double" => "0.0",
            "boolean" => "false",
            _ => "",
        };
        var type = new ColumnType(field.Schema with { Default = null }, ValueWriters.String, zero, []);
        var masked = rule.Apply(new TableColumn(field.Name, field.Name, index: 0, type, !field.Schema.Optional));
        var name = $"{table.FullName}.{field.Name}";
        return masked.Constant is [_, ..] ? new(field.Name, masked.Type.Schema, masked.Constant)
            : throw new ConnectorException($"{name} cannot be masked: it is neither text nor nullable",
                "run " + Remedy.Alter(reader, "--exclude-columns", CommandOption.PatternOf(name)))
            { Code = "hidden_column", Table = table.FullName };
    }
}
