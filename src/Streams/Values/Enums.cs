using System.Text;

namespace Millrace.Streams.Values;

/// <summary>
/// The values of an enum are its labels. Records are not checked against them, so that a label which the database adds
/// loses no row. Only ordering needs to know a label.
/// </summary>
internal static class Enums
{
    /// <summary>Whether an error is about a label that its type lacks.</summary>
    public static bool IsUnknownLabel(SqlException error) => error.EnumWithoutLabel is not null;

    /// <exception cref="SqlException">The text is no label of the type.</exception>
    public static Datum Checked(Datum text, SqlType type) =>
        type.Labels!.Contains(text.Text) ? text : throw Unknown(text, type);

    /// <summary>Whether an enum has all labels of another, in the same order.</summary>
    public static bool Includes(SqlType whole, SqlType part) => (whole.Labels, part.Labels) is ({ } all, { } some)
        && (all.SequenceEqual(some) || all.Intersect(some).SequenceEqual(some));

    /// <summary>Returns the function that gives a label its place in the order.</summary>
    public static Func<Datum, Datum> Positions(SqlType type)
    {
        var labels = type.Labels!.Select(Encoding.UTF8.GetBytes).ToArray();
        return label =>
        {
            for (var i = 0; i < labels.Length; i++)
            {
                if (label.Bytes.SequenceEqual(labels[i]))
                    return Datum.Of(i);
            }
            throw Unknown(label, type);
        };
    }

    private static SqlException Unknown(Datum text, SqlType type) =>
        new(SqlState.InvalidText, $"invalid input value for type {type}: \"{text.Text}\"")
        {
            Hint = "If the label is newer than the type, declare the type again, or cast the column to text.",
            EnumWithoutLabel = type,
        };
}
