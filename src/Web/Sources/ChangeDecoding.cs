using Millrace.Connect.Journal;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

internal static class ChangeDecoding
{
    /// <summary>Decodes a journal's change, whose event is not made for that.</summary>
    public static TableChange? Decode(this ChangeDecoder decoder, ChangeEntry entry, ChangeValues values) =>
        decoder.Decode(entry.Outline(), values.KeyOf(entry).Value, values.ValueOf(entry).Value);

    /// <summary>Decodes a row that a copy has read; null if the store cannot have it.</summary>
    public static Datum[]? DecodeCopied(this ChangeDecoder decoder, ChangeEntry read, ChangeValues values) =>
        values.CopiedRowOf(read) is { } fields
        && decoder.DecodeCopied(fields, hasKey: read.Row is { Key.IsEmpty: false }) is { } copied
            ? copied : (decoder.Decode(read, values) as RowChanged)?.After;
}
