using System.Text.RegularExpressions;
using Millrace.Connect.ClickHouse.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.ClickHouse.Tables;

/// <summary>
/// The column that the sink creates for a field. The column's comment records it, so that a later migration can tell
/// the source's changes from the columns and types that a user has chosen.
/// </summary>
internal sealed partial record SourceColumn(string Name, string Type, bool IsNullable, bool IsKey)
{
    /// <summary>An array cannot be null, so a column with this before its name says whether there is one.</summary>
    public const string PresencePrefix = "_has_";

    public string FullType => IsNullable ? $"Nullable({Type})" : Type;

    /// <summary>Whether ClickHouse takes it for a member of a Nested column, whose arrays have one length.</summary>
    public bool LooksNested => Name.Contains('.') && Type.StartsWith("Array(", StringComparison.Ordinal);

    public static List<SourceColumn> AllOf(Schema row, IReadOnlyList<string> key) =>
        [.. row.Fields!.SelectMany(field => Of(row, field, key.Contains(field.Name)))];

    /// <summary>The name of an array's presence column, which no field of the source has.</summary>
    public static string PresenceOf(string array, Func<string, bool> isField)
    {
        var name = PresencePrefix + array;
        while (isField(name))
            name = $"_{name}";
        return name;
    }

    public static string PresenceOf(string array, Schema row) => PresenceOf(array, name => row.IndexOf(name) >= 0);

    /// <summary>The index of the field whose presence a column holds; -1 for none.</summary>
    public static int ArrayOf(string column, Schema row) =>
        column.Split(PresencePrefix, 2) is [_, var array] && PresenceOf(array, row) == column ? row.IndexOf(array) : -1;

    /// <summary>The columns of some records, apart from the fields whose types no value has shown.</summary>
    public static List<SourceColumn> AllOf(
        IReadOnlyList<SinkRecord> records, Func<SinkRecord, Struct?> rowOf, IReadOnlyList<string> key)
    {
        var fields = new OrderedDictionary<string, Field>();
        foreach (var (name, field) in key.Zip(records[0].Key.Struct?.Schema.Fields ?? []))
            fields[name] = field with { Name = name };
        Schema? last = null;
        foreach (var record in records)
        {
            if (rowOf(record) is not { } row || ReferenceEquals(row.Schema, last))
                continue;
            last = row.Schema;
            foreach (var (field, value) in row.Schema.Fields!.Zip(row.Values))
            {
                var showsType = !(row.Schema.IsInferred || field.Schema.IsInferred) || value.Kind > DataKind.Unchanged;
                if (showsType && !key.Contains(field.Name))
                    fields[field.Name] = Wider(fields.GetValueOrDefault(field.Name), field, row.Schema.IsInferred);
                if (!fields.ContainsKey(field.Name))
                    last = null;
            }
        }
        return AllOf(Schema.Struct("row", null, [.. fields.Values]), key);
    }

    /// <summary>Null for a column that a user has created.</summary>
    public static SourceColumn? FromComment(string name, string comment) =>
        Mark().Match(comment) is { Success: true, Groups: var parts }
            ? new(name, parts["type"].Value, parts["null"].Success, parts["key"].Success)
            : null;

    public string ToComment(string former) =>
        $"{Mark().Replace(former, "")}[millrace: {Type}{(IsNullable ? " null" : "")}{(IsKey ? " key" : "")}]";

    /// <summary>A declared type replaces the former one. Types that values have shown get one that holds both.
    /// </summary>
    private static Field Wider(Field? former, Field field, bool isInferred) =>
        former is null || !isInferred ? field : (TypeOf(former.Schema), TypeOf(field.Schema)) switch
        {
            var (one, other) when one == other => field,
            ("Int32", "Int64") or ("Int32" or "Int64", "Float64") => field,
            ("Int64", "Int32") or ("Float64", "Int32" or "Int64") => former,
            _ when IsArray(former.Schema) && IsArray(field.Schema) => field,
            _ => field with { Schema = Schema.String.AsOptional() },
        };

    private static IEnumerable<SourceColumn> Of(Schema row, Field field, bool isKey)
    {
        var isOptional = field.Schema.IsInferred ? !isKey : field.Schema.Optional;
        yield return new(field.Name, TypeOf(field.Schema), isOptional && !IsArray(field.Schema), isKey);
        if (isOptional && IsArray(field.Schema))
            yield return new(PresenceOf(field.Name, row), "Bool", IsNullable: false, IsKey: false);
    }

    private static bool IsArray(Schema schema) => schema is { IsInferred: false, Items.Items: null };

    private static string TypeOf(Schema schema) => schema.Logical switch
    {
        _ when IsArray(schema) && schema.Items is { } items =>
            items.Optional ? $"Array(Nullable({TypeOf(items)}))" : $"Array({TypeOf(items)})",
        { Kind: LogicalKind.Boolean } => "Bool",
        { Kind: LogicalKind.Integer, IsInferred: false, Bits: var bits } => $"Int{bits}",
        { Kind: LogicalKind.Integer or LogicalKind.Duration } => "Int64",
        { Kind: LogicalKind.Float, Bits: var bits } => $"Float{bits}",
        { Kind: LogicalKind.Decimal } type when schema.Type != "string" => DecimalOf(type),
        { Kind: LogicalKind.Date } => "Date32",
        { Kind: LogicalKind.Timestamp or LogicalKind.ZonedTimestamp } type => $"DateTime64({DigitsOf(type)}, 'UTC')",
        { Kind: LogicalKind.Uuid } => "UUID",
        _ => "String",
    };

    /// <summary>SQL Server's seven digits fit all its years, which nine would not.</summary>
    private static int DigitsOf(DataType time) =>
        time.SourceType is "DATETIME2" or "DATETIMEOFFSET" ? Math.Min(time.Scale ?? 7, 7) : time.Scale ?? 6;

    /// <summary>PostgreSQL's scale may be negative, or larger than the precision.</summary>
    private static string DecimalOf(DataType type)
    {
        var scale = type.Scale ?? ClickHouseScheme.MaxDigits / 2;
        var digits = Math.Max(type.Precision - Math.Min(scale, 0) ?? ClickHouseScheme.MaxDigits, scale);
        return digits > ClickHouseScheme.MaxDigits ? "String" : $"Decimal({digits}, {Math.Max(scale, 0)})";
    }

    [GeneratedRegex(@"\[millrace: (?<type>.+?)(?<null> null)?(?<key> key)?\]")]
    private static partial Regex Mark();
}
