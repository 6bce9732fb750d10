using Millrace.Streams.Inputs;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

// Drivers send BEGIN and SAVEPOINT unasked. Each statement commits by itself, so a rollback undoes only settings and
// cursors, and is an error if it would have to undo more.
public sealed partial class PgConnection
{
    private const int MaxSavepoints = 1000;

    /// <summary>The start of the transaction and then its savepoints; empty outside a transaction.</summary>
    private readonly List<Savepoint> _savepoints = [];

    /// <summary>The statements of this connection that have changed something.</summary>
    private long _changes;

    private bool IsInTransaction => _savepoints.Count > 0;

    private static SqlException CannotRollBack(long changes, string since, string hint) => new(SqlState.NotSupported,
        $"cannot roll back: {changes} statement(s) since {since} have already taken effect")
    {
        Hint = $"Each statement commits by itself. {hint}",
    };

    /// <summary>Returns the command tag; null if the statement does not concern the transaction.</summary>
    private async Task<string?> ApplyToTransactionAsync(string verb, string[] all)
    {
        var words = all is ["transaction" or "work", ..] && verb is not ("savepoint" or "release") ? all[1..] : all;
        switch (verb, words)
        {
            case ("begin", _):
            case ("start", _) when all is ["transaction", ..]:
                Begin(words);
                return verb == "begin" ? "BEGIN" : "START TRANSACTION";
            case ("commit" or "end", [] or ["and", "no", "chain"]):
                await EndTransactionAsync();
                return "COMMIT";
            case ("rollback" or "abort", [] or ["and", "no", "chain"]):
                var changes = IsInTransaction ? await RollBackToAsync(0) : 0;
                await EndTransactionAsync();
                return changes == 0 ? "ROLLBACK" : throw CannotRollBack(changes, "BEGIN", "The transaction has ended.");
            case ("savepoint", [var name]):
                RequireTransaction("SAVEPOINT");
                AddSavepoint(name);
                return "SAVEPOINT";
            case ("release", [_] or ["savepoint", _]):
                var released = IndexOfSavepoint(words[^1], "RELEASE SAVEPOINT");
                _savepoints.RemoveRange(released, _savepoints.Count - released);
                return "RELEASE";
            case ("rollback", ["to", _] or ["to", "savepoint", _]):
                var kept = await RollBackToAsync(IndexOfSavepoint(words[^1], "ROLLBACK TO SAVEPOINT"));
                return kept == 0 ? "ROLLBACK"
                    : throw CannotRollBack(kept, "the savepoint", "The transaction continues.");
            default:
                return null;
        }
    }

    private void Begin(string[] modes)
    {
        SetModes(modes, "transaction_");
        if (!IsInTransaction)
            AddSavepoint(null);
    }

    private void AddSavepoint(string? name)
    {
        if (_savepoints.Count > MaxSavepoints)
            throw new SqlException(SqlState.LimitExceeded, $"a transaction may have {MaxSavepoints} savepoints");
        _savepoints.Add(new Savepoint(name, _changes, _settings.Changed, [.. _portals.Values]));
    }

    private void RequireTransaction(string statement)
    {
        if (!IsInTransaction)
            throw new SqlException(PgState.NoTransaction, $"{statement} can only be used in transaction blocks");
    }

    private int IndexOfSavepoint(string name, string statement)
    {
        RequireTransaction(statement);
        return _savepoints.FindLastIndex(it => it.Name == name) is >= 0 and var index ? index
            : throw new SqlException(PgState.InvalidSavepoint, $"savepoint \"{name}\" does not exist");
    }

    /// <summary>Returns the number of changes that stay.</summary>
    private async Task<long> RollBackToAsync(int index)
    {
        var savepoint = _savepoints[index];
        _savepoints.RemoveRange(index + 1, _savepoints.Count - index - 1);
        _settings.Changed = savepoint.Settings;
        await ClosePortalsAsync(it => it.IsCursor && !savepoint.Portals.Contains(it));
        return _changes - savepoint.Changes;
    }

    /// <param name="prefix">How the names of the settings begin.</param>
    private void SetModes(ReadOnlySpan<string> modes, string prefix)
    {
        while (!modes.IsEmpty)
        {
            var (length, setting, value) = modes switch
            {
                ["," or "deferrable", ..] => (1, null, null),
                ["not", "deferrable", ..] => (2, null, null),
                ["read", "only" or "write", ..] => (2, "read_only", modes[1] == "only" ? "on" : "off"),
                ["isolation", "level", "read" or "repeatable", _, ..] => (4, "isolation", $"{modes[2]} {modes[3]}"),
                ["isolation", "level", PgSettings.Serializable, ..] => (3, "isolation", modes[2]),
                _ => throw SqlException.Unsupported(
                    $"the transaction mode {string.Join(' ', modes[..Math.Min(3, modes.Length)])}",
                    hint: "There are READ COMMITTED, REPEATABLE READ and SERIALIZABLE."),
            };
            if (setting is not null)
                _settings.Set(prefix + setting, value);
            modes = modes[length..];
        }
    }

    /// <summary>Makes the reads of the next statement repeatable if the transaction asks for that.</summary>
    private void IsolateReads() => session.Reads = IsInTransaction && _settings.IsRepeatableRead
        ? session.Reads ?? new RepeatableReads { IsSerializable = _settings.IsSerializable } : null;

    private void NoteChange()
    {
        _changes++;
        session.Reads?.NoteChange();
    }

    private Task EndTransactionAsync()
    {
        _savepoints.Clear();
        session.Reads = null;
        _settings.EndTransaction();
        return ClosePortalsAsync(portal => !portal.Holds);
    }

    /// <param name="Name">Null for the start of the transaction.</param>
    /// <param name="Portals">Those that were open.</param>
    private sealed record Savepoint(string? Name, long Changes, PgSettings.Changes Settings, HashSet<Portal> Portals);
}
