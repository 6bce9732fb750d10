using System.Text;
using System.Text.Json;
using Millrace.Connect.Cdc.Verification;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Web.Tracing;

/// <summary>
/// A row's key as a user gives it: the values in the key's order, or each as COLUMN=VALUE. Owned by one task.
/// </summary>
internal sealed class RowKey(IReadOnlyList<string> parts, bool isOfDocument = false)
{
    /// <summary>Whether a record would have matched with <see cref="Guesses"/>.</summary>
    private bool _hasMetOtherReading;

    public IReadOnlyList<string> Parts => parts;

    /// <summary>Whether it also matches by what a value may mean, where no schema shows its type.</summary>
    private bool Guesses { get; init; }

    public RowKey Guessing() => new(parts, isOfDocument) { Guesses = true };

    /// <summary>After a search: whether to repeat it with guesses. A row's topic may lack the journal's types.
    /// </summary>
    public bool MayGuess(bool isInTopic, bool isInJournal) =>
        _hasMetOtherReading && !Guesses && !isInTopic && !(isOfDocument && isInJournal);

    /// <summary>Whether a record has no row's key. In a compacted topic it has bytes that are read as null.</summary>
    public static bool IsBlank(ReadOnlySpan<byte> key) => key.Trim(" \t"u8) is var text
        && (text.IsEmpty || text.SequenceEqual("null"u8) || text.StartsWith("{\"schema\":null,\"payload\":null}"u8));

    /// <summary>Whether a record's key is this one, as it is stored or by its <see cref="KeyValues"/>.</summary>
    public bool Matches(byte[]? key)
    {
        if (key is null || IsBlank(key))
            return false;
        try
        {
            return IsSpeltAs(JsonElement.Parse(ChangeEvent.PayloadOf(key)))
                || (JsonChanges.Read(key).Struct is { } columns && HasValuesOf(columns));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException
            or OverflowException)
        {
            return parts is [var text] && text == Encoding.UTF8.GetString(key);
        }
    }

    private static string TextOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.String ? $"{value}" : value.GetRawText();

    private bool IsSpeltAs(JsonElement key) => key.ValueKind == JsonValueKind.Object
        ? Has([.. key.EnumerateObject().Select(it => (it.Name, TextOf(it.Value)))], (_, own, stored) => own == stored)
        : parts is [var only] && only == TextOf(key);

    private bool HasValuesOf(Struct key)
    {
        var values = new KeyValues(key.Schema, isOfDocument);
        var fields = key.Schema.Fields ?? [];
        var columns = fields.Zip(key.Values, (field, value) =>
            (field.Name, values.Of(field.Name, Logical.Text(field.Schema, value) ?? "null"))).ToList();
        if (Has(columns, IsEqual))
            return true;
        var mayBeEqual = Has(columns, (name, own, stored) => IsEqual(name, own, stored) || MayBe(name, own, stored));
        _hasMetOtherReading |= mayBeEqual;
        return mayBeEqual && Guesses;

        bool IsEqual(string name, string own, string stored) => values.Of(name, own) == stored;

        bool MayBe(string name, string own, string stored) => isOfDocument ? values.OtherReadingOf(own) == stored
            : fields[key.Schema.IndexOf(name)].Schema is { IsInferred: true, Type: "string" }
                && ColumnValues.GuessOf(stored) is var type
                && ColumnValues.Of(type, own) == ColumnValues.Of(type, stored);
    }

    /// <param name="areEqual">Gets a column's name, the user's text and the record's.</param>
    private bool Has(List<(string Name, string Text)> columns, Func<string, string, string, bool> areEqual) =>
        columns.Count == parts.Count && (columns.Zip(parts).All(it => areEqual(it.First.Name, it.Second, it.First.Text))
            || columns.TrueForAll(it => parts.Any(part => part.StartsWith($"{it.Name}=", StringComparison.Ordinal)
                && areEqual(it.Name, part[(it.Name.Length + 1)..], it.Text))));
}
