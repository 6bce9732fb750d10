using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Binlog;

namespace Millrace.Connect.MySql.Servers;

/// <summary>A place in one server's binlog, and the GTIDs before it, which hold on every server of its group.</summary>
internal sealed record BinlogPosition(string File, long Offset) : LogPosition
{
    /// <summary>Null if the server logs no GTIDs.</summary>
    public GtidHistory? Gtids { get; init; }

    /// <summary>The identity of the server whose file this is; null if Debezium or an operator chose it.</summary>
    public string? Server { get; init; }

    /// <summary>The last file that the stream has entered on <see cref="Server"/>; null before the first.</summary>
    public HistoryMark? Mark { get; init; }

    /// <summary>The last transaction that the stream has read on <see cref="Server"/>; null before the first.</summary>
    public TransactionMark? LastRead { get; init; }

    /// <summary>The time of the last transaction, in seconds.</summary>
    public long Timestamp { get; init; }

    /// <summary>How many events, and rows of the next event, Debezium published of the next transaction.</summary>
    public (int Events, int Rows) Published { get; init; }

    /// <summary>The same place for a scan, which from GTIDs makes the server read its file from the start.</summary>
    public BinlogPosition ByOffset => Offset > uint.MaxValue ? this : this with { Gtids = null };

    /// <exception cref="FormatException">The offset is no position.</exception>
    public static BinlogPosition Parse(JsonObject offset)
    {
        var gtids = offset["gtids"]?.ToString() is { Length: > 0 } text ? new GtidHistory(GtidSet.Parse(text)) : null;
        var file = offset["file"]?.ToString() ?? "";
        if (gtids is null && (file.Length == 0 || Number("pos") < 4))
            throw new FormatException("a position needs file and pos (at least 4), or gtids");
        var server = offset["binlog_server"]?.ToString();
        return new BinlogPosition(file, Number("pos"))
        {
            Gtids = gtids ?? (offset["gtids"] is not null && server is not null ? new(GtidSet.Parse("")) : null),
            Server = server,
            Mark = offset["mark_file"] is { } marked ? new HistoryMark($"{marked}", Number("mark_sec")) : null,
            LastRead = offset["mark_tx"] is { } read ? TransactionMark.Parse($"{read}") : null,
            Timestamp = Number("ts_sec"),
            Published = (int.CreateSaturating(Number("event")), int.CreateSaturating(Number("row"))),
        };

        long Number(string name) => offset[name] is not { } value ? 0
            : long.TryParse(value.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw new FormatException($"{name} must be a whole number");
    }

    public override JsonObject ToJson()
    {
        var json = new JsonObject { ["ts_sec"] = Timestamp, ["file"] = File, ["pos"] = Offset };
        if (Gtids is not null)
            json["gtids"] = Gtids.ToString();
        if (Published != default)
            (json["event"], json["row"]) = (Published.Events, Published.Rows);
        if (Server is not null)
            json["binlog_server"] = Server;
        if (Mark is not null)
            (json["mark_file"], json["mark_sec"]) = (Mark.File, Mark.CreatedSeconds);
        if (LastRead is not null)
            json["mark_tx"] = LastRead.ToString();
        return json;
    }

    public override bool Covers(LogPosition other)
    {
        var that = (BinlogPosition)other;
        return (Server is null || Server != that.Server) && Gtids is not null && that.Gtids is not null
            ? that.Gtids.ToSet().IsSubsetOf(Gtids.ToSet())
            : IsAtOrAfter(that.File, that.Offset);
    }

    /// <summary>A file's number grows by a digit after 999999, so a longer name is a later one.</summary>
    public bool IsAtOrAfter(string file, long offset) => File == file ? Offset >= offset
        : File.Length != file.Length ? File.Length > file.Length : string.CompareOrdinal(File, file) > 0;

    public override string Describe() => File.Length == 0 ? $"{Gtids}" : $"{File}:{Offset}";

    public override long? BytesTo(LogPosition later) =>
        later is BinlogPosition that && (that.Server, that.File) == (Server, File)
            ? Math.Max(0, that.Offset - Offset) : null;
}
