using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Mongo.Source;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>How far a copy of the existing data has come. Collections are copied in the order of their names.</summary>
/// <param name="Namespace">The last collection that has been begun, as database.collection; empty before the first.
/// </param>
/// <param name="After">A document with the _id up to which it is copied; null if it is finished.</param>
internal sealed record CopyProgress(string Namespace, byte[]? After);

/// <summary>MongoDB's offset, with further members that let a copy continue and that name the deployment.</summary>
/// <param name="Stream">Where the change stream continues.</param>
/// <param name="Copy">Null unless the existing data is being copied.</param>
internal sealed record NativeOffset(MongoPosition Stream, CopyProgress? Copy)
{
    /// <summary>Returns null for an unfinished copy of MongoDB's connector, which has no position in the stream.
    /// </summary>
    /// <exception cref="FormatException">It is no offset of this source.</exception>
    public static NativeOffset? Parse(JsonObject offset)
    {
        var hasTime = ulong.TryParse($"{offset["next_cluster_time"]}", CultureInfo.InvariantCulture, out var next);
        var isCopying = offset.ContainsKey("copy");
        if (isCopying && !hasTime)
            return null;
        var token = offset["_id"] is { } id
            ? $"{CaptureScope.Parse<BsonDocument>($"{id}").GetValue("_data", "none")}".ToUpperInvariant() : "";
        next = Math.Max(next, token.Length == 0 ? 0 : MongoPosition.TimeOf(Encoding.ASCII.GetBytes(token)));
        if (next == 0)
            throw new FormatException("An offset needs _id, a string with the resume token as JSON");
        var after = offset["copy_after"] is { } key ? Convert.FromBase64String($"{key}") : null;
        var deployment = offset["deployment_id"]?.ToString();
        return new(new MongoPosition(next, token, deployment) { Mark = HistoryMark.Parse(offset) },
            isCopying ? new CopyProgress($"{offset["copy_namespace"]}", after) : null);
    }

    public static string TextOf(string token) => $$"""{"_data": "{{token}}"}""";

    public JsonObject ToJson()
    {
        var offset = new JsonObject();
        if (Stream.Token.Length > 0)
            offset["_id"] = TextOf(Stream.Token);
        else
            offset["next_cluster_time"] = Stream.Next.ToString(CultureInfo.InvariantCulture);
        if (Stream.Deployment is not null)
            offset["deployment_id"] = Stream.Deployment;
        Stream.Mark?.AddTo(offset);
        if (Copy is null)
            return offset;
        offset["copy"] = "true";
        offset["copy_namespace"] = Copy.Namespace;
        if (Copy.After is not null)
            offset["copy_after"] = Convert.ToBase64String(Copy.After);
        return offset;
    }
}
