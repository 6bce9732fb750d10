using Millrace.Connect.Journal;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Tells the dates of an old row from the fillers of required columns that the source has not sent.</summary>
/// <param name="Key">Null if the event has no key.</param>
/// <param name="Stored">Null if only the event is known.</param>
internal readonly record struct OldRow(Schema? Key, StoredRow? Stored)
{
    /// <param name="row">The schema of the old row.</param>
    /// <param name="isZero">Whether the date is 1970-01-01, which is the filler of a column without a default.</param>
    public bool IsFiller(Schema row, string column, bool isZero)
    {
        var place = row.IndexOf(column);
        if (row.Fields?[place].Schema.Optional == true || Key?.IndexOf(column) >= 0)
            return false;
        if (Stored is null)
            return isZero;

        // The journal has the source's text of each date that was sent.
        var parts = Stored.Parts;
        var cells = Cell.Take(ref parts).Bytes;
        for (var i = 0; i < place; i++)
            Cell.Take(ref cells);
        return !Cell.Take(ref cells).HasText;
    }
}
