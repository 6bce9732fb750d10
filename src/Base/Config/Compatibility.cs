namespace Millrace.Base.Config;

/// <summary>
/// One column of the table of defaults, which the setting <c>compatibility</c> selects. Each row is a member, in the
/// file of the release that changed it. Code reads these members, and never compares a release's number.
/// No row may reopen a security hole or a wrong result, and none makes it a default to alter a source or delete data.
/// </summary>
public sealed partial record Compatibility
{
    /// <summary>Names the server's setting, and the property in which a connector keeps its own column.</summary>
    public const string Setting = "compatibility";

    public const string Variable = "MILLRACE_COMPATIBILITY";

    /// <summary>The header in which a server's responses about objects give its setting to commands.</summary>
    public const string Header = "Millrace-Compatibility";

    private static readonly Dictionary<string, string> SettingsOf03 = new()
    {
        ["remote.log.deleted.retention.ms"] = "0",
        ["remote.log.shutdown.timeout.ms"] = "5000",
    };

    private static readonly Dictionary<string, string> SettingsOf07 = new()
    {
        ["sql.listeners"] = "127.0.0.1:9432",
        ["metrics.max.partitions"] = "1000",
    };

    private static readonly Dictionary<string, string> NoSettings = [];

    private readonly Release _release;

    private Compatibility(string name, Release release) => (Name, _release) = (name, release);

    private enum Release
    {
        V03,
        V05,
        V06,
        V07,
    }

    /// <summary>The columns, from the oldest to the newest.</summary>
    public static IReadOnlyList<Compatibility> Columns { get; } =
        [new("0.3", Release.V03), new("0.5", Release.V05), new("0.6", Release.V06), new("0.7", Release.V07)];

    /// <summary>What applies without the setting. It means 0.6 for ever, because old scripts create objects too.
    /// </summary>
    public static Compatibility Current { get; } = new("current", Release.V06);

    public static Compatibility Newest => Columns[^1];

    /// <summary>The values of the setting.</summary>
    public static IReadOnlyList<Compatibility> All { get; } = [.. Columns, Current];

    /// <summary>The values of the setting, for a message.</summary>
    public static string Choices => $"{string.Join(", ", Columns.Select(it => it.Name))} or {Current.Name}";

    public string Name { get; }

    /// <summary>The same defaults under their release's number.</summary>
    public Compatibility Column => Columns.First(it => it._release == _release);

    /// <summary>What an object that is created now stores; null if it needs nothing to keep these defaults.</summary>
    public string? StoredName => _release == Current._release ? null : Name;

    /// <summary>The server's settings that have another default than their definition.</summary>
    public IReadOnlyDictionary<string, string> SettingDefaults =>
        OpensSqlPort ? SettingsOf07 : IsAtLeast(Release.V05) ? NoSettings : SettingsOf03;

    /// <summary>Null if the setting has no such value.</summary>
    public static Compatibility? Find(string name) =>
        All.FirstOrDefault(it => it.Name.Equals(name.Trim(), StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// The defaults of an object on a server with this setting. An object that has stored none follows the server, as
    /// in release 0.6.0, but never to defaults that are newer than those with which it can have been created.
    /// </summary>
    /// <param name="stored">The object's <see cref="StoredName"/>.</param>
    public Compatibility OfObject(string? stored) =>
        Find(stored ?? "") ?? (_release > Current._release ? Current : this);

    /// <summary>What a new object stores on a server with this setting.</summary>
    /// <param name="chosen">The object's own option; null if it has none.</param>
    public string? NameToStore(string? chosen) => chosen is null ? StoredName
        : Find(chosen) is { StoredName: null } && OfObject(stored: null).StoredName is null ? null : chosen;

    private bool IsAtLeast(Release release) => _release >= release;
}
