using System.Text;
using Millrace.Connect.Journal;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Documents;

/// <summary>A change of one document, as the rules see it. Immutable.</summary>
/// <param name="Key">Its field id has the _id as extended JSON.</param>
/// <param name="Envelope">Null for a tombstone.</param>
internal sealed record DocumentChange(ChangeEntry Entry, Struct Key, Struct? Envelope)
{
    /// <summary>What the document's text leaves open; see <see cref="DocumentEvents.HintsHeader"/>.</summary>
    public string? Hints { get; init; }

    /// <summary>Whether a filter has made a delete of a document that the target has never had.</summary>
    public bool IsFiltered { get; init; }

    public string Id => Key["id"].ToString();

    public string Operation => Envelope?["op"].Text ?? "d";

    /// <summary>Extended JSON; null for a delete.</summary>
    public Value Document => Envelope?["after"] ?? default;

    public DocumentRow Row => new(DocumentRow.KeyOf(Id), Document.IsNull ? null : DocumentToRow.Parse(Document, Hints));

    /// <summary>The change with nothing but another document, since the old one and the update have its values.
    /// </summary>
    /// <param name="document">Null makes it a delete.</param>
    public DocumentChange With(DocumentNode? document)
    {
        if (Envelope is not { Schema: var schema } given)
            return this;
        var (text, hints) = document?.Write() ?? default;
        var envelope = given.With(schema, "before", default).With(schema, "updateDescription", default)
            .With(schema, "after", text is null ? default : Value.OfUtf8(text))
            .With(schema, "op", text is null ? Value.Of("d") : given["op"]);
        return this with { Envelope = envelope, Hints = hints };
    }

    /// <summary>The entry's headers with the present hints.</summary>
    public List<KeyValuePair<string, byte[]?>> HeadersWith(string? hints)
    {
        var headers = (Entry.Row?.Headers ?? Entry.Record.Headers)
            .Where(header => header.Key != DocumentEvents.HintsHeader).ToList();
        if (hints is not null)
            headers.Add(new(DocumentEvents.HintsHeader, Encoding.UTF8.GetBytes(hints)));
        return headers;
    }
}
