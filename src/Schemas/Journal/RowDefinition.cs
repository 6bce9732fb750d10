using System.Text;

namespace Millrace.Schemas.Journal;

/// <summary>What the stored rows of one version of a table share. Equal if the content is. Immutable.</summary>
/// <param name="KeyPrefix">The JSON that precedes the payload of a key, with its schema; empty without a key.</param>
/// <param name="ValuePrefix">The same for an event.</param>
/// <param name="KeyTypes">For each field of the key, the source's name of the type whose text its cells have; empty
/// if they have none that another database could read.</param>
/// <param name="RowTypes">The same for each field of a row.</param>
internal sealed record RowDefinition(
    ChannelName Name, byte[] KeyPrefix, byte[] ValuePrefix, string[] KeyTypes, string[] RowTypes)
{
    /// <summary>No database allows more columns.</summary>
    private const int MaxFields = 1 << 16;

    public static RowDefinition Read(ChannelName name, EntryInput input) =>
        new(name, input.Schema(), input.Schema(), ReadTypes(input), ReadTypes(input));

    /// <summary>Writes all but the name.</summary>
    public void Write(EntryOutput output)
    {
        output.Definition(KeyPrefix);
        output.Definition(ValuePrefix);
        WriteTypes(KeyTypes, output);
        WriteTypes(RowTypes, output);
    }

    public bool Equals(RowDefinition? other) => ReferenceEquals(this, other)
        || (other is not null && Name == other.Name
            && KeyPrefix.SequenceEqual(other.KeyPrefix) && ValuePrefix.SequenceEqual(other.ValuePrefix)
            && KeyTypes.SequenceEqual(other.KeyTypes) && RowTypes.SequenceEqual(other.RowTypes));

    public override int GetHashCode() => HashCode.Combine(Name.Table, ValuePrefix.Length);

    private static void WriteTypes(string[] types, EntryOutput output) =>
        output.Definition(Encoding.UTF8.GetBytes(string.Concat(types.Select(type => type + '\0'))));

    private static string[] ReadTypes(EntryInput input) =>
        Encoding.UTF8.GetString(input.Bytes()).Split('\0', MaxFields)[..^1];
}
