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

    /// <summary>The target's name of the collection or view.</summary>
    public string Collection => Commands[0][0].AsString;

    /// <summary>The target's definition that the commands would remove; null or empty if none.</summary>
    public BsonDocument? Removed { get; init; }

    /// <summary>The definition that they create; null or empty if none.</summary>
    public BsonDocument? Created { get; init; }

    public Difference Difference => Commands is [] ? Subject
        : Subject with { Statement = string.Join("; ", Commands.Select(it => $"db.runCommand({TextOf(it)})")) };

    public static string TextOf(BsonDocument document) => document.ToJson(Json);
}
