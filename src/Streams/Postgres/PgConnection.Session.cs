using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

public sealed partial class PgConnection
{
    /// <summary>Drivers send BEGIN unasked. A transaction only keeps cursors open: each statement commits by itself.
    /// </summary>
    private bool _isInTransaction;

    /// <summary>The statements since BEGIN that a ROLLBACK would have to undo.</summary>
    private int _changes;

    private static bool IsSetting(Statement statement) =>
        statement is ShowStatement show && !SqlSession.IsListing(show.What.Text);

    private SqlResult Show(ShowStatement statement) => statement.What.Text is var name && name == "all"
        ? SqlResult.Of("SHOW", [new Column("name", SqlType.Text), new Column("setting", SqlType.Text)],
            _settings.All.Select(it => new[] { Datum.Of(it.Name), Datum.Of(it.Value) }))
        : SqlResult.Of("SHOW", [new Column(PgSettings.NameOf(name), SqlType.Text)], [[Datum.Of(_settings[name])]]);

    /// <summary>Runs a statement that concerns the connection, and returns its command tag.</summary>
    private async Task<string> ApplyAsync(SessionStatement statement)
    {
        string[] words = [.. statement.Words];
        switch (statement.Verb, words)
        {
            case ("begin", _) or ("start", ["transaction", ..]):
                SetModes(words is ["transaction" or "work", ..] ? words[1..] : words, "transaction_read_only");
                _isInTransaction = true;
                return statement.Verb == "begin" ? "BEGIN" : "START TRANSACTION";
            case ("commit" or "end", [] or ["transaction" or "work"]):
                await EndTransactionAsync();
                return "COMMIT";
            case ("rollback" or "abort", [] or ["transaction" or "work"]):
                var changes = _changes;
                await EndTransactionAsync();
                return changes == 0 ? "ROLLBACK" : throw new SqlException(SqlState.NotSupported,
                    $"cannot roll back: {changes} statement(s) since BEGIN have already taken effect")
                {
                    Hint = "Each statement commits by itself. The transaction has ended.",
                };
            case ("set", _):
                Set(words is ["local" or "session", ..] ? words[1..] : words, isLocal: words is ["local", ..]);
                return "SET";
            case ("reset", ["all"]):
                _settings.Reset();
                return "RESET";
            case ("reset", [_, ..]):
                _settings.Set(string.Join(' ', words), null);
                return "RESET";
            case ("discard", ["all"]):
                _settings.Reset();
                _statements.Clear();
                await ClosePortalsAsync(_ => true);
                return "DISCARD ALL";
            case ("discard", ["plans" or "sequences" or "temp" or "temporary"]) or ("unlisten", [_]):
                return statement.Verb.ToUpperInvariant();
            case ("deallocate", ["all"] or ["prepare", "all"]):
                _statements.Clear();
                return "DEALLOCATE ALL";
            case ("deallocate", [_] or ["prepare", _]):
                _ = StatementOf(words[^1]);
                _statements.Remove(words[^1]);
                return "DEALLOCATE";
            case ("close", [var name]):
                var cursor = name == "all" ? null : PortalOf(name);
                await ClosePortalsAsync(it => it == (cursor ?? it));
                return "CLOSE CURSOR";
            default:
                throw SqlException.Unsupported(
                    string.Join(' ', words.Take(2).Prepend(statement.Verb)).ToUpperInvariant(), statement.At);
        }
    }

    private void Set(string[] words, bool isLocal)
    {
        switch (words)
        {
            case ["authorization", "default"]:
                break;
            case ["transaction", .. var modes]:
                SetModes(modes, "transaction_read_only");
                break;
            case ["characteristics", "as", "transaction", .. var modes]:
                SetModes(modes, "default_transaction_read_only");
                break;
            case ["time", "zone", _, ..] or [_, "to" or "=", _, ..]:
                var value = string.Join(' ', words[2..]).Replace(" ,", ",", StringComparison.Ordinal);
                _settings.Set(words[0] == "time" ? "TimeZone" : words[0], value == "default" ? null : value, isLocal);
                break;
            case ["names", var encoding]:
                _settings.Set("client_encoding", encoding, isLocal);
                break;
            default:
                throw SqlException.Unsupported("this form of SET", hint: "Write SET name = value.");
        }
    }

    private void SetModes(string[] modes, string readOnlySetting)
    {
        switch (modes)
        {
            case []:
                break;
            case [",", ..]:
            case ["not", "deferrable", ..]:
            case ["isolation", "level", "read", "committed" or "uncommitted", ..]:
                SetModes(modes.Length > Limits.Depth ? throw Limits.TooDeep(default)
                    : modes[(modes[0] switch { "," => 1, "not" => 2, _ => 4 })..], readOnlySetting);
                break;
            case ["read", "only" or "write", .. { Length: < Limits.Depth } rest]:
                SetModes(rest, readOnlySetting);
                _settings.Set(readOnlySetting, modes[1] == "only" ? "on" : "off");
                break;
            default:
                throw SqlException.Unsupported($"the transaction mode {string.Join(' ', modes.Take(4))}",
                    hint: "Each statement sees what is committed when it starts.");
        }
    }

    private Task EndTransactionAsync()
    {
        _isInTransaction = false;
        _changes = 0;
        _settings.EndTransaction();
        return ClosePortalsAsync(portal => !portal.Holds);
    }
}
