using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Events;

/// <summary>
/// A place in the change stream. Streams start by cluster time and skip up to the token, because the server refuses the
/// token of an event that a changed filter leaves out, or that has invalidated the stream.
/// </summary>
/// <param name="Next">Every event with a lower cluster time is before this position.</param>
/// <param name="Token">The hexadecimal resume token up to which events are before it too; empty if there is none.
/// </param>
/// <param name="Deployment">The replica set's or cluster's ID; null if the user may not read it.</param>
internal sealed record MongoPosition(ulong Next, string Token, string? Deployment) : LogPosition
{
    private const string Needs = "a position needs resume_token, or the cluster time as sec and ord";

    /// <summary>Null until the stream has brought an event.</summary>
    public HistoryMark? Mark { get; init; }

    /// <summary>The cluster time of the last event that may be before this position.</summary>
    public ulong LastTime => Math.Max(Next - 1, Token.Length == 0 ? 0 : TimeOf(Encoding.ASCII.GetBytes(Token)));

    /// <summary>The cluster time with which a resume token starts.</summary>
    /// <exception cref="FormatException">It is not a token of MongoDB.</exception>
    public static ulong TimeOf(ReadOnlySpan<byte> token) => token.Length >= 18 && token.StartsWith("82"u8)
        && Utf8Parser.TryParse(token[2..18], out ulong time, out var length, 'X') && length == 16 && time > 0
            ? time : throw new FormatException("the resume token does not have MongoDB's format");

    /// <summary>Reads our offset, or Debezium's with its token in hexadecimal or as a document in Base64.</summary>
    public static MongoPosition Parse(JsonObject offset)
    {
        var token = offset["resume_token"]?.ToString() ?? "";
        if (!token.All(char.IsAsciiHexDigit))
            token = Encoding.ASCII.GetString(RawFields.Find(Convert.FromBase64String(token), "_data"u8).Text)
                is { Length: > 0 } data ? data : throw new FormatException(Needs);
        var time = token.Length > 0 ? TimeOf(Encoding.ASCII.GetBytes(token)) : 0;
        var next = Number("next_cluster_time") ?? (time > 0 ? time
            : Number("sec") is { } seconds and > 0 and <= uint.MaxValue && Number("ord") is { } ord and <= uint.MaxValue
                ? (seconds << 32) | ord : 0);
        var deployment = offset["deployment_id"]?.ToString();
        return next > 0 ? new(next, token.ToUpperInvariant(), deployment) { Mark = HistoryMark.Parse(offset) }
            : throw new FormatException(Needs);

        ulong? Number(string name) =>
            ulong.TryParse(offset[name]?.ToString(), CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    public static string Describe(ulong time) =>
        string.Create(CultureInfo.InvariantCulture, $"Timestamp({time >> 32}, {(uint)time})");

    public override JsonObject ToJson()
    {
        var json = new JsonObject { ["sec"] = Next >> 32, ["ord"] = (uint)Next };
        if (Token.Length > 0)
        {
            json["resume_token"] = Convert.ToBase64String(new BsonDocument("_data", Token).ToBson());
            json["next_cluster_time"] = Next.ToString(CultureInfo.InvariantCulture);
        }
        if (Deployment is not null)
            json["deployment_id"] = Deployment;
        Mark?.AddTo(json);
        return json;
    }

    public override bool Covers(LogPosition other) => Next >= ((MongoPosition)other).Next;

    public override string Describe() => Describe(Next);
}
