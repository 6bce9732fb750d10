using Millrace.Registry.Model;
using Millrace.Registry.Storage;
using Millrace.Schemas.Lookup;

namespace Millrace.Registry.Operations;

/// <summary>Decides deletions. A soft-deleted version keeps its id readable; a permanently deleted one is gone.
/// </summary>
internal sealed class Deletions(RegistryState state, List<TopicRecord> records)
{
    /// <summary>Returns the numbers of the deleted versions.</summary>
    public List<int> DeleteSubject(string subject, bool isPermanent)
    {
        var all = state.VersionsOf(subject);
        var live = all.Where(version => !version.IsDeleted).ToList();
        if (all.Count == 0)
            throw Errors.NoSubject(subject);
        if (isPermanent == (live.Count > 0))
            throw isPermanent ? Errors.NotSoftDeleted(subject) : Errors.SoftDeleted(subject);
        var deleted = isPermanent ? [.. all] : live;
        Check(deleted);
        if (isPermanent)
        {
            Purge(all.Reverse());
            RemoveSettings(subject);
        }
        else
        {
            // Compaction keeps only the last such record, which must cover what the earlier one did.
            records.Add(TopicRecord.DeleteSubject(
                subject, all.Last(version => !version.IsDeleted || version.IsDeletedWithSubject).Version));
        }

        return deleted.ConvertAll(version => version.Version);
    }

    public int DeleteVersion(string subject, int number, bool isPermanent)
    {
        var latest = state.Latest(subject, includesDeleted: true) ?? throw Errors.NoSubject(subject);
        var version = number != ISchemaRegistry.Latest ? state.Find(subject, number) ?? throw Errors.NoVersion(number)
            : isPermanent ? latest : state.Latest(subject) ?? throw Errors.NoSubject(subject);
        if (isPermanent != version.IsDeleted)
        {
            throw isPermanent ? Errors.NotSoftDeleted(subject, version.Version)
                : Errors.SoftDeleted(subject, version.Version);
        }

        Check([version]);
        if (isPermanent)
            Purge([version]);
        else
            records.Add(TopicRecord.Schema(version with { IsDeleted = true }));
        if (isPermanent && state.VersionsOf(subject).Count == 1)
            RemoveSettings(subject);
        return version.Version;
    }

    /// <summary>Removes versions of one context, and keeps their ids from being used again.</summary>
    public void Purge(IEnumerable<SchemaVersion> versions)
    {
        var all = versions.ToList();
        if (all is not [{ Context: var context }, ..])
            return;
        records.Add(TopicRecord.MaxId(context, state.MaxId(context)));
        records.AddRange(all.SelectMany(TopicRecord.Tombstones));
    }

    /// <summary>A later subject of the same name must not inherit the level or the mode.</summary>
    private void RemoveSettings(string subject)
    {
        if (state.Modes.ContainsKey(subject))
            records.Add(TopicRecord.Mode(subject, null));
        if (state.Configs.ContainsKey(subject))
            records.Add(TopicRecord.Config(subject, null));
    }

    private void Check(List<SchemaVersion> deleted)
    {
        ScopeSettings.DemandWritable(state, deleted[0].Subject);
        if (deleted.Find(version => state.Referrers(version).Any(other => !deleted.Contains(other))) is { } referenced)
            throw Errors.Referenced(referenced);
    }
}
