using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

public sealed partial class PgConnection
{
    private static bool IsSetting(Statement statement) =>
        statement is ShowStatement show && !SqlSession.IsListing(show.What.Text);

    private SqlResult Show(ShowStatement statement) => statement.What.Text.Replace(" . ", ".") is var name
        && name == "all"
        ? SqlResult.Of("SHOW", [new Column("name", SqlType.Text), new Column("setting", SqlType.Text)],
            _settings.All.Select(it => new[] { Datum.Of(it.Name), Datum.Of(it.Value) }))
        : SqlResult.Of("SHOW", [new Column(_settings.NameOf(name), SqlType.Text)], [[Datum.Of(_settings[name])]]);

    /// <summary>Runs a statement that concerns the connection, and returns its command tag.</summary>
    private async Task<string> ApplyAsync(SessionStatement statement)
    {
        string[] words = [.. statement.Words];
        if (await ApplyToTransactionAsync(statement.Verb, words) is { } tag)
            return tag;
        switch (statement.Verb, words)
        {
            case ("set", _):
                Set(words is ["local" or "session", ..] ? words[1..] : words, isLocal: words is ["local", ..]);
                return "SET";
            case ("reset", ["all"]):
                _settings.Reset();
                return "RESET";
            case ("reset", ["session", "authorization"]):
                return "RESET";
            case ("reset", [_, ..]):
                _settings.Set(string.Join(' ', words).Replace(" . ", "."), null);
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

    /// <summary>Returns null for the session's first zone.</summary>
    private static string? ZoneOf(string[] words) => words switch
    {
        ["local" or "default"] => null,
        ["interval", "(", _, ")", var length] => ZoneOf(["interval", length]),
        ["interval", var length, .. var fields and ([] or ["hour"] or ["hour", "to", "minute"])]
            when (fields is [] ? TimeUnit.Second : TimeUnits.Parse(fields[^1])) is var last
                && IntervalText.Parse(length, last) is { } span => $"INTERVAL '{span.Truncate(last)}'",
        _ => string.Join(words[0] is "+" or "-" ? "" : " ", words),
    };

    private void Set(string[] words, bool isLocal)
    {
        switch (words)
        {
            case ["authorization", "default"]:
                break;
            case ["transaction", .. var modes]:
                SetModes(modes, "transaction_");
                break;
            case ["characteristics", "as", "transaction", .. var modes]:
                SetModes(modes, "default_transaction_");
                break;
            case [var prefix, ".", var name, .. { Length: < Limits.Depth } rest]:
                Set([$"{prefix}.{name}", .. rest], isLocal);
                break;
            case [_, "to" or "=", "default"]:
                _settings.Set(words[0], null, isLocal);
                break;
            case ["search_path", "to" or "=", _, ..]:
                var schemas = words[2..].Where(word => word != ",").Select(Identifiers.Quote);
                _settings.Set(words[0], string.Join(", ", schemas), isLocal);
                break;
            case ["schema", var schema]:
                _settings.Set("search_path", Identifiers.Quote(schema), isLocal);
                break;
            case ["role", var role]:
                _settings.Set("role", role == user ? null : role, isLocal);
                break;
            case ["time", "zone", _, ..]:
            case [_, "to" or "=", _, ..] when words[0].Equals("TimeZone", StringComparison.OrdinalIgnoreCase):
                _settings.Set("TimeZone", ZoneOf(words[2..]), isLocal);
                break;
            case [_, "to" or "=", _, ..]:
                var value = string.Join(' ', words[2..]).Replace(" ,", ",").Replace("- ", "-");
                _settings.Set(words[0], value, isLocal);
                break;
            case ["names", var encoding]:
                _settings.Set("client_encoding", encoding, isLocal);
                break;
            default:
                throw SqlException.Unsupported("this form of SET", hint: "Write SET name = value.");
        }
    }
}
