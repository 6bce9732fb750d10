using System.Diagnostics.CodeAnalysis;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Products;

namespace Millrace.Connect.Jdbc.Objects.Model;

/// <summary>Reads the objects of one product, on connections of its own. It changes nothing.</summary>
internal abstract class ObjectReader(Database target, SourceScheme source, ConnectorConfig capture)
{
    public const string RunsAsSuperuser = "it would run with the rights of the target's superuser";
    protected const string LeftOut = "it uses a table that is left out or renamed, or a hidden column";

    private readonly Tables _names = new(target, _ => { });
    private readonly TopicNaming _topics = new(capture);

    /// <summary>Called whenever a database has answered.</summary>
    public Action Advanced { get; set; } = () => { };

    /// <summary>
    /// Whether a reading may use the previous one's objects of the source. A fingerprint must precede each reading.
    /// </summary>
    public bool ReusesSource { get; set; }

    /// <summary>Whether the target's product understands the source's objects.</summary>
    public abstract bool CanCopy { get; }

    protected JdbcSettings Settings => target.Settings;

    protected SqlDialect TargetDialect => target.Dialect;

    protected string SourceDatabase => source.DatabaseOf(capture);

    protected TableSelection Selection { get; } = new(capture);

    protected string NeedsConsent => NeedsConsentOf(Settings.Connector);

    /// <summary>The obstacle of an object that <see cref="RunsAsSuperuser"/>, with its remedy.</summary>
    public static string NeedsConsentOf(string pipeline) => $"{RunsAsSuperuser}; {ConsentOf(pipeline)}";

    public static Remedy ConsentOf(string pipeline) =>
        "give the target a user who is no superuser, or run " + Remedy.Alter(pipeline, "--allow-source-code");

    /// <summary>Whether a name is one of the pipelines' bookkeeping.</summary>
    public static bool IsOwn([NotNullWhen(true)] string? name) =>
        name?.StartsWith("millrace_", StringComparison.Ordinal) == true;

    public Task<ICatalogSession> OpenSourceAsync(CancellationToken cancellation) =>
        source.OpenCatalogAsync(capture, cancellation);

    /// <summary>Connects for fingerprints. That session may stay open during <see cref="ReadAsync"/>.</summary>
    public Task<ICatalogSession> WatchSourceAsync(CancellationToken cancellation) =>
        source.WatchCatalogAsync(capture, cancellation);

    /// <summary>Changes with the objects that a pipeline follows. Empty if the source has only tables.</summary>
    public abstract Task<string> FingerprintAsync(ICatalogSession session, CancellationToken cancellation);

    /// <summary>Whether a copy needs no reading, although a capture's publication gives the source a fingerprint.
    /// </summary>
    public virtual Task<bool> HasOnlyTablesAsync(ICatalogSession session, CancellationToken cancellation) =>
        Task.FromResult(false);

    /// <inheritdoc cref="ObjectCatalogs.Unseen"/>
    public virtual Task<Difference?> UnseenAsync(ICatalogSession session, CancellationToken cancellation) =>
        Task.FromResult<Difference?>(null);

    /// <summary>Without <see cref="CanCopy"/> it returns only the source's objects.</summary>
    /// <exception cref="IOException">A database has failed, or has been migrated meanwhile.</exception>
    public async Task<ObjectCatalogs> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            var catalogs = await ReadBothAsync(cancellation);
            catalogs.CreatesPrograms = Settings.Defaults.CopiesViewsAndRoutines;
            return catalogs;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            throw new IOException($"cannot read the views, functions and other objects: {e.Message}", e);
        }
    }

    protected abstract Task<ObjectCatalogs> ReadBothAsync(CancellationToken cancellation);

    /// <summary>Whether a table is copied, and has its own name in the target.</summary>
    protected bool KeepsName(string schema, string table)
    {
        var names = new JournalTable($"{schema}.{table}", schema, table, _topics.TopicOf(schema, table));
        return Selection.Includes(names.FullName) && (!CanCopy
            || (_names.NameOf(names) is var name && name.Name == table && (name.Schema ?? schema) == schema));
    }

    protected bool Hides(string table, string column) =>
        Selection.Masks(table, column) || Selection.Omits(table, column);
}
