using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Changes;

/// <summary>
/// The one reader of change events. It recognises Debezium's envelope by its schema, and turns what stands for an
/// unchanged value on the wire into <see cref="Value.Unchanged"/>. Immutable.
/// </summary>
public sealed class ChangeReader
{
    public const string DefaultPlaceholder = "__debezium_unavailable_value";

    /// <summary>
    /// The header with a JSON array of the unchanged fields, for types that have no placeholder. Dots lead to a field
    /// that a transform has nested.
    /// </summary>
    public const string UnchangedHeader = "__millrace.unchanged";

    /// <summary>The header with a JSON object of the fields whose type does not hold their value, and its text.
    /// A delete and its tombstone have it for the fields of their key.</summary>
    public const string VerbatimHeader = "__millrace.verbatim";

    /// <summary>The same for the old row, in a pipeline's events of a table without a key.</summary>
    public const string OldVerbatimHeader = "__millrace.verbatim.before";

    /// <summary>The header of a change in MySQL whose session had foreign keys off, so that it had no cascades.
    /// </summary>
    public const string UncheckedHeader = "__millrace.unchecked";

    /// <summary>A changed key is a delete with the new key in a header, and then a create with the old one.</summary>
    internal const string OldKeyHeader = "__debezium.oldkey", NewKeyHeader = "__debezium.newkey";

    private readonly byte[] _bytes;
    private readonly byte[] _base64;
    private readonly Value _uuid;

    /// <param name="placeholder">The value of unavailable.value.placeholder; hex: introduces bytes.</param>
    /// <exception cref="FormatException">The digits after hex: are wrong.</exception>
    public ChangeReader(string placeholder = DefaultPlaceholder)
    {
        _bytes = placeholder.StartsWith("hex:", StringComparison.Ordinal) ? Convert.FromHexString(placeholder[4..])
            : Encoding.UTF8.GetBytes(placeholder);
        _base64 = Encoding.ASCII.GetBytes(Convert.ToBase64String(_bytes));
        _uuid = Value.Of(placeholder == DefaultPlaceholder ? "b68a35a7-17ad-35b3-af2a-ae46edb4545a" : null);
    }

    public static ChangeReader Default { get; } = new();

    /// <summary>Returns the parts of an envelope, a flattened row, a plain record or a tombstone.</summary>
    /// <exception cref="FormatException">The value is an envelope with an unknown operation.</exception>
    public static Change Read(Value value) => value.Struct is { } content
        ? ChangeLayout.Of(content.Schema).Read(content)
        : new Change(value.IsNull ? ChangeOperation.Delete : ChangeOperation.Row);

    /// <summary>Reads a value that the user has declared to be a change event, so a known operation suffices.</summary>
    public static Change ReadDeclared(Struct value)
    {
        var layout = ChangeLayout.Of(value.Schema);
        return layout.OperationOf(value) is null ? layout.Read(value) : layout.ReadEnvelope(value);
    }

    public static bool IsEnvelope(Struct value) => ChangeLayout.Of(value.Schema).IsEnvelope(value);

    /// <summary>Reads <see cref="UnchangedHeader"/>, which a header converter may have quoted or given a schema.
    /// </summary>
    /// <exception cref="FormatException">The header is no list of names.</exception>
    public static string[] UnchangedFields(ReadOnlySpan<byte> header)
    {
        try
        {
            var names = header.IsEmpty ? Value.OfItems([]) : Value.OfJson(header.ToArray());
            if (names.Kind == DataKind.Map)
                names = names.Entries.FirstOrDefault(entry => entry.Key.Is("payload"u8)).Value;
            if (names.Kind == DataKind.String)
                names = Value.OfJson(names.Utf8);
            return [.. names.Items.Select(name => Encoding.UTF8.GetString(name.Utf8.Span))];
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException)
        {
            throw new FormatException($"the header {UnchangedHeader} is not a JSON array of names", e);
        }
    }

    /// <summary>Returns an envelope or a flat row in which the fields of <see cref="VerbatimHeader"/> have its texts.
    /// </summary>
    /// <exception cref="FormatException">The header is no object of texts.</exception>
    public static Value MarkVerbatim(Value value, ReadOnlySpan<byte> header)
    {
        if (header.IsEmpty || value.Struct is not { } content)
            return value;
        var layout = ChangeLayout.Of(content.Schema);
        var isEnvelope = layout.IsEnvelope(content);
        if ((isEnvelope ? Read(value).Row : content) is not { } row)
            return value;
        foreach (var (name, text) in VerbatimFields(header).Where(field => row.Schema.IndexOf(field.Key) >= 0))
            row = row.With(row.Schema, name, Value.OfVerbatim(Encoding.UTF8.GetBytes(text)));
        return Value.Of(isEnvelope ? content.With(content.Schema, "after", Value.Of(row)) : row);
    }

    /// <summary>Reads <see cref="VerbatimHeader"/>.</summary>
    /// <exception cref="FormatException">The header is no object of texts.</exception>
    public static Dictionary<string, string> VerbatimFields(ReadOnlySpan<byte> header)
    {
        try
        {
            return Value.OfJson(header.ToArray()).Entries
                .ToDictionary(entry => entry.Key.Text!, entry => Encoding.UTF8.GetString(entry.Value.Utf8.Span));
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            throw new FormatException($"the header {VerbatimHeader} is not a JSON object of texts", e);
        }
    }

    /// <summary>Returns an envelope or a flat row with its unchanged fields marked; the same if it has none.</summary>
    /// <param name="header">The value of <see cref="UnchangedHeader"/>, if the record has it.</param>
    /// <exception cref="FormatException">The header is no list of names.</exception>
    public Value MarkUnchanged(Value value, ReadOnlySpan<byte> header = default)
    {
        if (value.Struct is not { } content)
            return value;
        var listed = header.IsEmpty ? [] : UnchangedFields(header);
        var layout = ChangeLayout.Of(content.Schema);
        if (!layout.IsEnvelope(content))
            return Value.Of(Marked(content, listed));

        // A snapshot reads whole rows, so what looks like a placeholder there is data.
        return layout.OperationOf(content) == ChangeOperation.Read ? value
            : Value.Of(MarkedAt(MarkedAt(content, layout.After, listed), layout.Before, []));
    }

    /// <summary>Whether a field has Debezium's placeholder, in the form that it takes for the column's type.</summary>
    public bool IsPlaceholder(Value field) => _bytes.Length > 0 && field.Kind switch
    {
        DataKind.String => field.Is(_bytes) || field.Is(_base64),
        DataKind.Bytes => field.Is(_bytes),
        DataKind.Array => field.Items is [var only] ? IsPlaceholder(only) || (!only.IsNull && only == _uuid)
            : field.Items.Count == _bytes.Length && field.Items.SequenceEqual(_bytes.Select(b => Value.Of((sbyte)b))),
        DataKind.Map => field.Entries is [var entry] && IsPlaceholder(entry.Key),
        DataKind.Struct => IsPlaceholder(field.Struct!),
        _ => false,
    };

    /// <summary>A geometry or composite has the placeholder in each member that can hold one, and null in the others.
    /// </summary>
    private bool IsPlaceholder(Struct composite)
    {
        var hasPlaceholder = false;
        foreach (var member in composite.Values)
        {
            if (!member.IsNull && !IsPlaceholder(member))
                return false;
            hasPlaceholder |= !member.IsNull;
        }
        return hasPlaceholder;
    }

    private static string[] Within(string field, string[] paths) =>
    [
        .. paths.Where(path => path.StartsWith(field + ".", StringComparison.Ordinal))
            .Select(path => path[(field.Length + 1)..]),
    ];

    private Struct MarkedAt(Struct envelope, int index, string[] listed)
    {
        if (index < 0 || envelope.Values[index].Struct is not { } row)
            return envelope;
        var marked = Marked(row, listed);
        return marked == row ? envelope
            : envelope.With(envelope.Schema, envelope.Schema.Fields![index].Name, Value.Of(marked));
    }

    private Struct Marked(Struct row, string[] listed)
    {
        Value[]? marked = null;
        var values = row.Values.AsSpan();
        for (var i = 0; i < values.Length; i++)
        {
            if (IsPlaceholder(values[i]) || (listed.Length > 0 && listed.Contains(row.Schema.Fields![i].Name)))
                (marked ??= values.ToArray())[i] = Value.Unchanged;
            else if (listed.Length > 0 && values[i].Struct is { } inner
                && Within(row.Schema.Fields![i].Name, listed) is [_, ..] nested)
                (marked ??= values.ToArray())[i] = Value.Of(Marked(inner, nested));
        }
        return marked is null ? row : new Struct(row.Schema, marked);
    }
}
