using System.Collections.Immutable;
using Millrace.Base;

namespace Millrace.Connect;

/// <summary>
/// The findings that do not stop a connector. Each is logged as a warning when it appears, and is in the status and the
/// console until it is replaced. Any thread may report and read.
/// </summary>
internal sealed class ConnectorFindings
{
    /// <summary>Only the newest findings are kept, because any number of tables may be created and dropped.</summary>
    private const int MaxFindings = 1000;

    /// <summary>Hints about default settings or a transient state. Only the preflight shows them.</summary>
    private static readonly string[] PreflightOnly =
        ["null_becomes_default", "old_transactions", "slot_in_use", "stats_privilege", "toast", "wal_without_limit"];

    private readonly Lock _lock = new();
    private volatile ImmutableList<Finding> _current = [];

    public IReadOnlyList<Finding> Current => _current;

    /// <summary>Replaces all findings with the hints of a start's preflight checks.</summary>
    public void Start(IEnumerable<Finding> found, Action<Notice> log) =>
        Replace(_ => true, found.Where(f => f.Severity == Severity.Hint && !PreflightOnly.Contains(f.Name)), log);

    /// <summary>Adds a finding that stays until the connector next starts.</summary>
    public void Add(Finding finding, Action<Notice> log) => Replace(_ => false, [finding], log);

    /// <summary>Replaces the earlier findings of a repeated check with its current ones.</summary>
    /// <param name="isOfCheck">Selects the earlier findings of that check, usually by name.</param>
    /// <param name="found">The check's current findings.</param>
    /// <param name="log">Receives the findings that are new.</param>
    public void Replace(Predicate<Finding> isOfCheck, IEnumerable<Finding> found, Action<Notice> log)
    {
        var now = found.ToList();
        List<Finding> added;
        lock (_lock)
        {
            added = [.. now.Except(_current)];
            _current = [.. _current.RemoveAll(isOfCheck).Union(now).TakeLast(MaxFindings)];
        }
        foreach (var (name, problem, cure) in added)
        {
            var prefix = name == "publication_lacks_operations" ? "left_out_" : ""; // its released JSON log keys
            log($"{name.As("finding")}: {problem.As(prefix + "problem")}. To fix it: {cure.As(prefix + "cure")}");
        }
    }
}
