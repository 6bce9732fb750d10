using System.Text;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>A captured column: where it is in the server's rows and how its values are written. Immutable.</summary>
internal sealed record TableColumn
{
    public TableColumn(string name, string fieldName, int index, ColumnType type, bool notNull)
    {
        Name = name;
        FieldName = fieldName;
        Index = index;
        Type = type;
        NotNull = notNull;
        var output = new JsonOutput();
        output.String(fieldName);
        output.Raw((byte)':');
        JsonName = output.ToArray();
    }

    /// <summary>The name in the database.</summary>
    public string Name { get; }

    /// <summary>The name in records.</summary>
    public string FieldName { get; }

    /// <summary>Position in a <see cref="Row"/>.</summary>
    public int Index { get; }

    public ColumnType Type { get; private init; }

    public bool NotNull { get; init; }

    /// <summary>The longest text that the column can hold.</summary>
    public int MaxLength { get; init; } = int.MaxValue;

    /// <summary>The column's default in JSON.</summary>
    public byte[]? Default { get; init; }

    /// <summary>Changes committed before this LSN may predate the default.</summary>
    public ulong DefaultSince { get; init; }

    /// <summary>The JSON that replaces every value of a masked column.</summary>
    public byte[]? Constant { get; private init; }

    /// <summary>The member name with its colon.</summary>
    public byte[] JsonName { get; }

    /// <summary>
    /// NULL is written as the column's default if the converter says so. Of an old row known only by its key, NOT
    /// NULL columns cannot be null: they hold the default or the type's zero.
    /// </summary>
    public void WriteNull(BeforeKind before, bool replaceNull, JsonOutput output)
    {
        if (Default is { } value && (replaceNull || (NotNull && before == BeforeKind.Key)))
            output.Raw(value);
        else if (NotNull && before == BeforeKind.Key)
            output.Raw(Type.Zero);
        else
            output.Null();
    }

    public TableColumn With(ColumnType type) => this with { Type = type };

    public TableColumn Hidden(string json) => this with { Constant = Encoding.UTF8.GetBytes(json), Default = null };

    /// <summary>Adds parameters to the schema.</summary>
    public TableColumn With(IReadOnlyList<(string Key, string Value)> parameters) => this with
    {
        Type = Type with
        {
            Schema = Type.Schema with { Parameters = [.. Type.Schema.Parameters ?? [], .. parameters] },
        },
    };
}
