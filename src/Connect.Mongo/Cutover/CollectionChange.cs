using Millrace.Pipelines.Cutover;
using MongoDB.Bson;
using MongoDB.Bson.IO;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>A difference, and the commands that remove it.</summary>
internal sealed record CollectionChange(Difference Subject, params BsonDocument[] Commands)
{
    private static readonly JsonWriterSettings Json = new() { OutputMode = JsonOutputMode.RelaxedExtendedJson };

    /// <summary>What runs if a command is refused, as collMod is for the role readWrite.</summary>
    public BsonDocument[] Fallback { get; init; } = [];

    public Difference Difference => Commands is [] ? Subject
        : Subject with { Statement = string.Join("; ", Commands.Select(it => $"db.runCommand({TextOf(it)})")) };

    public static string TextOf(BsonDocument document) => document.ToJson(Json);
}
