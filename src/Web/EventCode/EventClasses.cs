using Millrace.Pipelines.Types;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Web.EventCode;

/// <summary>The C# classes of a pipeline's events with the defaults of 0.7; see <see cref="EventSchemas"/>.</summary>
internal static class EventClasses
{
    private const int MaxDecimalDigits = 28, MaxTimeDigits = 7;

    public static string Of(string pipeline, IEnumerable<EventTable> tables)
    {
        var file = new CSharpFile($"{new Identifiers().Add(pipeline)}Events");
        var (text, time) = (CSharpType.Text, new CSharpType("long"));
        var source = file.Class("ChangeSource",
        [
            new("connector", text), new("name", text), new("ts_ms", time), new("db", text), new("schema", text),
            new("table", text),
        ]);
        var names = new Identifiers();
        foreach (var table in tables)
        {
            var name = names.Add(table.Name);
            var columns = (table.Columns ?? []).Select(column => new CSharpProperty(column.Name, TypeOf(column.Schema,
                table.Enums.GetValueOrDefault(column.Name) is { } it ? file.Enum(it.Name, it.Labels) : text))).ToList();
            var row = table.Columns is null ? CSharpType.Json : file.Class(file.NewName($"{name}Row"), columns);
            if (columns.FindAll(column => table.Key.Contains(column.Name)) is [_, ..] key)
                file.Class(file.NewName($"{name}Key"), key.Select(column => column with { IsRequired = true }));
            file.Class(file.NewName($"{name}Event"),
            [
                new("op", text, IsRequired: true), new("before", row), new("after", row),
                new("unchanged", new("System.Collections.Generic.ICollection<string>", IsValue: false)),
                new("source", source, IsRequired: true), new("ts_ms", time),
            ]);
        }
        return $"{file}";
    }

    /// <summary>A column that is declared with more digits than its type in C# holds stays text.</summary>
    private static CSharpType DecimalOf(int? precision, int? scale) => (precision, scale) switch
    {
        ( > MaxDecimalDigits, _) or (_, > MaxDecimalDigits) => CSharpType.Text,
        ({ } digits, >= 0) => CSharpType.Decimal with { SqlName = $"numeric({digits},{scale})" },
        _ => CSharpType.Decimal,
    };

    /// <param name="ofText">The type of the column's texts, which may be an enum.</param>
    private static CSharpType TypeOf(Schema schema, CSharpType ofText) => schema.Logical switch
    {
        _ when schema.Items is { } items => TypeOf(items, ofText).List(),
        { Kind: LogicalKind.Decimal } it => DecimalOf(it.Precision, it.Scale),
        { Kind: LogicalKind.Duration } => new("long"),
        { IsTemporal: true, Scale: > MaxTimeDigits } => CSharpType.Text,
        { Kind: LogicalKind.Date } => new("System.DateOnly"),
        { Kind: LogicalKind.Time } => new("System.TimeOnly"),
        { Kind: LogicalKind.Timestamp } => new("System.DateTime"),
        { Kind: LogicalKind.ZonedTimestamp } => new("System.DateTimeOffset"),
        { Kind: LogicalKind.Interval } => CSharpType.Interval,
        { Kind: LogicalKind.ZonedTime } => CSharpType.Text,
        { Kind: LogicalKind.Uuid } => new("System.Guid"),
        { Kind: LogicalKind.Json } => CSharpType.Json,
        { Kind: LogicalKind.Boolean } => new("bool"),
        { Kind: LogicalKind.Integer } it => new(it.Bits == 64 ? "long" : "int"),
        { Kind: LogicalKind.Float } it => new(it.Bits == 64 ? "double" : "float"),
        _ => schema.Type switch { "string" => ofText, "bytes" => CSharpType.Bytes, _ => CSharpType.Json },
    };
}
