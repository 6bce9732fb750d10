using Millrace.Connect.Journal;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;

namespace Millrace.Web.Sources;

internal static class ChangeDecoding
{
    /// <summary>Decodes a journal's change, whose event is not made for that.</summary>
    public static TableChange? Decode(this ChangeDecoder decoder, ChangeEntry entry, ChangeValues values) =>
        decoder.Decode(entry.Outline(), values.KeyOf(entry).Value, values.ValueOf(entry).Value);
}
