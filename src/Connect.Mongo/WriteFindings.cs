using Millrace.Connect.Sinks;

namespace Millrace.Connect.Mongo;

/// <summary>Reports what a task notices while it writes, once for each collection. Owned by one task.</summary>
internal sealed class WriteFindings(SinkContext context)
{
    private const int MaxReported = 1000;
    private readonly HashSet<string> _reported = [];

    public void Capped(string collection) => Report("capped_collection",
        $"collection {collection} is capped and takes no transactions, so records may be written twice after a failure",
        "for exactly once, write to an ordinary collection");

    public void DropSkipped(string collection) => Report("truncate_skipped",
        $"collection {collection} keeps the documents of a collection that the source has dropped or renamed",
        "none is needed. Otherwise delete them");

    public void IdDiffersFromKey(string collection) => Report("id_differs_from_key",
        $"documents of collection {collection} keep their value's _id, so a tombstone of their key does not find them",
        $"to take _id from the key, set {MongoProperties.OverwritesId}=true");

    public void IdsFromKeys(string collection) => Report("ids_from_keys",
        $"collection {collection} has the ids of release 0.3.0, so a key's _id replaces that of its value",
        $"none is needed. {MongoProperties.OverwritesId}=true has the same effect, and ends this warning");

    public void IdLeftOut(string collection) => ReportOnce(Finding.Wrong("fields_left_out", collection,
        $"rows for collection {collection} have a field _id that is not their key, so that field is left out",
        "rename the field in the source or with a transform, and copy the rows again"));

    public void RowNotFound(string collection) => context.Found?.Invoke(Finding.Wrong("row_not_found", collection,
        $"collection {collection} lacks the old row of an event without a key, so it may differ from its table",
        "empty the collection and take a snapshot of the table"));

    private void Report(string name, string problem, string cure) =>
        ReportOnce(new Finding(name, problem, cure) { Severity = Severity.Hint });

    private void ReportOnce(Finding finding)
    {
        if (_reported.Count < MaxReported && _reported.Add(finding.Problem))
            context.Found?.Invoke(finding);
    }
}
