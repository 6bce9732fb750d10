using System.Runtime.InteropServices;
using Millrace.Base;
using Millrace.Schemas.Lookup;

namespace Millrace.Registry.Model;

/// <summary>
/// The content of the topic, with its indexes. Only replaying a record changes it. Any number of threads may read it
/// while none writes. A scope of configurations and modes is a subject, a context as <c>:.ctx:</c>, or
/// <see cref="Global"/>.
/// </summary>
internal sealed class RegistryState
{
    public const string Global = "";

    private readonly Dictionary<string, List<SchemaVersion>> _bySubject = [];
    private readonly Dictionary<(string Context, int Id), List<SchemaVersion>> _byId = [];
    private readonly Dictionary<Guid, List<SchemaVersion>> _byGuid = [];
    private readonly Dictionary<(string Subject, int Version), List<SchemaVersion>> _byReference = [];
    private readonly Dictionary<string, int> _maxIds = [];

    public Dictionary<string, SubjectConfig> Configs { get; } = [];

    public Dictionary<string, string> Modes { get; } = [];

    /// <summary>The contexts besides the default one.</summary>
    public SortedSet<string> Contexts { get; } = new(StringComparer.Ordinal);

    /// <summary>The subjects that have versions, soft-deleted or not, in no order.</summary>
    public IEnumerable<string> Subjects => _bySubject.Keys;

    /// <summary>Oldest first, with the soft-deleted ones.</summary>
    public IReadOnlyList<SchemaVersion> VersionsOf(string subject) => _bySubject.GetValueOrDefault(subject) ?? [];

    public SchemaVersion? Latest(string subject, bool includesDeleted = false) =>
        _bySubject.GetValueOrDefault(subject)?.FindLast(version => includesDeleted || !version.IsDeleted);

    /// <summary>Returns a version, even if it is soft-deleted.</summary>
    public SchemaVersion? Find(string subject, int version) =>
        _bySubject.GetValueOrDefault(subject) is { } versions && IndexOf(versions, version) is >= 0 and var index
            ? versions[index] : null;

    public IReadOnlyList<SchemaVersion> WithId(string context, int id) => _byId.GetValueOrDefault((context, id)) ?? [];

    /// <summary>In the order of their records.</summary>
    public IReadOnlyList<SchemaVersion> WithGuid(Guid guid) => _byGuid.GetValueOrDefault(guid) ?? [];

    /// <summary>The versions that refer to this one and are not deleted.</summary>
    public IEnumerable<SchemaVersion> Referrers(SchemaVersion version) =>
        _byReference.GetValueOrDefault((version.Subject, version.Version))?.Where(it => !it.IsDeleted) ?? [];

    /// <summary>The id of a schema in a context. After an import it can have two, and then this is the newer.</summary>
    public int? IdOf(string context, SchemaContent content) =>
        WithGuid(content.Guid).LastOrDefault(it => it.Context == context && it.Content.IsSameAs(content))?.Id;

    /// <summary>The highest id that the context has ever had.</summary>
    public int MaxId(string context) => _maxIds.GetValueOrDefault(context);

    /// <summary>The subjects of a scope; for <see cref="Global"/> those of the default context.</summary>
    public IEnumerable<string> SubjectsIn(string scope) => SubjectNames.NameOf(scope).Length > 0 ? [scope]
        : Subjects.Where(subject => SubjectNames.ContextOf(subject) == SubjectNames.ContextOf(scope));

    /// <summary>Each field comes from the scope itself, else from its context, else from the registry.</summary>
    public SubjectConfig ConfigOf(string scope, string defaultLevel) =>
        Inherited(scope).Select(Configs.GetValueOrDefault).Append(SubjectConfig.OfLevel(defaultLevel))
            .OfType<SubjectConfig>().Aggregate((own, outer) => own.Over(outer));

    public string LevelOf(string scope, string defaultLevel) => Inherited(scope)
        .Select(outer => Configs.GetValueOrDefault(outer)?.Level).FirstOrDefault(it => it is not null) ?? defaultLevel;

    public string ModeOf(string scope) =>
        Inherited(scope).Select(Modes.GetValueOrDefault).FirstOrDefault(mode => mode is not null) ?? Mode.ReadWrite;

    /// <summary>Whether the mode of the registry or the context overrides that of the subject.</summary>
    public bool IsOverridden(string scope) =>
        Inherited(scope).Any(outer => Modes.GetValueOrDefault(outer) == Mode.ReadOnlyOverride);

    public void RaiseMaxId(string context, int id) => _maxIds[context] = Math.Max(MaxId(context), id);

    public void Put(SchemaVersion version)
    {
        var context = version.Context;
        if (WithId(context, version.Id) is [var twin, ..] && twin.Content.IsSameAs(version.Content))
            version = version with { Content = twin.Content };
        Remove(version.Subject, version.Version);
        var versions = ListOf(_bySubject, version.Subject);
        var found = IndexOf(versions, version.Version);
        Invariant.That(found < 0);
        versions.Insert(~found, version);
        ListOf(_byId, (context, version.Id)).Add(version);
        ListOf(_byGuid, version.Content.Guid).Add(version);
        foreach (var reference in version.Content.References)
            ListOf(_byReference, TargetOf(version, reference)).Add(version);
        RaiseMaxId(context, version.Id);
        if (context != SubjectNames.DefaultContext)
            Contexts.Add(context);
    }

    public void Remove(string subject, int number)
    {
        if (Find(subject, number) is not { } version)
            return;
        Remove(_bySubject, subject, version);
        Remove(_byId, (version.Context, version.Id), version);
        Remove(_byGuid, version.Content.Guid, version);
        foreach (var reference in version.Content.References)
            Remove(_byReference, TargetOf(version, reference), version);
    }

    private static string[] Inherited(string scope) =>
        [scope, SubjectNames.Qualified(SubjectNames.ContextOf(scope), ""), Global];

    private static (string, int) TargetOf(SchemaVersion from, SubjectReference reference) =>
        (SubjectNames.InContextOf(from.Subject, reference.Subject), reference.Version);

    private static int IndexOf(List<SchemaVersion> versions, int number) =>
        CollectionsMarshal.AsSpan(versions).BinarySearch(new VersionNumber(number));

    private static List<SchemaVersion> ListOf<TKey>(Dictionary<TKey, List<SchemaVersion>> index, TKey key)
        where TKey : notnull => CollectionsMarshal.GetValueRefOrAddDefault(index, key, out _) ??= new(1);

    private static void Remove<TKey>(Dictionary<TKey, List<SchemaVersion>> index, TKey key, SchemaVersion version)
        where TKey : notnull
    {
        var versions = index[key];
        versions.RemoveAt(versions.FindIndex(it => ReferenceEquals(it, version)));
        if (versions.Count == 0)
            index.Remove(key);
    }

    private readonly struct VersionNumber(int number) : IComparable<SchemaVersion>
    {
        public int CompareTo(SchemaVersion? other) => number.CompareTo(other!.Version);
    }
}

/// <summary>The modes of a subject, a context or the registry.</summary>
internal static class Mode
{
    public const string ReadWrite = "READWRITE";
    public const string ReadOnly = "READONLY";
    public const string ReadOnlyOverride = "READONLY_OVERRIDE";
    public const string Import = "IMPORT";
}
