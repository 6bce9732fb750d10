using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Cutover;
using Npgsql;

namespace Millrace.Connect.Jdbc.Suspending;

/// <summary>Ends a <see cref="Suspension"/>. The old rows of large tables are validated after the pause.</summary>
internal sealed class SuspensionStep(Database database, IEnumerable<TableName> tables, Action<Finding> found)
    : ICutoverStep
{
    /// <summary>Longer than deadlock_timeout, after which autovacuum yields. Other sessions queue meanwhile.</summary>
    private const string LockTimeout = "2s";

    private const int LockAttempts = 5;

    private readonly Suspension _suspension = new(database, tables);

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation) =>
        [.. (await _suspension.SuspendedAsync(cancellation)).Where(it => !it.IsObsolete).Select(DifferenceOf)];

    public async Task ActivateAsync(CancellationToken cancellation)
    {
        foreach (var reaction in await _suspension.SuspendedAsync(cancellation))
        {
            if (await RestoreAsync(reaction, cancellation) is { } refusal)
                Warn($"{reaction} is not restored: {refusal}", reaction.Restore());
        }
    }

    public async Task FinishAsync(CancellationToken cancellation)
    {
        foreach (var key in (await _suspension.SuspendedAsync(cancellation)).Where(it => it.AwaitsValidation))
        {
            string? refusal = null;
            foreach (var sql in key.Validations().Append(key.EndValidation()))
                refusal ??= await TryAsync(sql, cancellation);
            if (refusal is not null)
                Warn($"{key} is enforced for new rows, but its validation has not ended: {refusal}", ValidationOf(key));
        }
    }

    public Task DeactivateAsync(CancellationToken cancellation) => _suspension.SuspendAsync(cancellation);

    private static Difference DifferenceOf(SuspendedReaction reaction) => reaction switch
    {
        { LacksParent: true } => new(reaction.Kind, reaction.FullName, "the target lacks the key that it refers to"),
        { AwaitsValidation: true } => new(reaction.Kind, reaction.FullName, "its old rows are not validated yet")
        {
            ChangesBehavior = false,
            Statement = ValidationOf(reaction),
        },
        // With a kind of its own, it does not hide what another step finds about the same object.
        _ => new($"suspended {reaction.Kind}", reaction.FullName, "it does not act until the cutover")
        {
            Repair = CutoverRepair.Activate,
            Statement = reaction.Restore(),
        },
    };

    private static string ValidationOf(SuspendedReaction key) =>
        string.Join("; ", key.Validations().Append(key.EndValidation()));

    private async Task<string?> RestoreAsync(SuspendedReaction reaction, CancellationToken cancellation)
    {
        if (reaction.IsObsolete)
            await TryAsync(reaction.Forget(), cancellation);
        if (reaction.IsObsolete || reaction.AwaitsValidation || reaction.LacksParent)
            return null;
        if (!reaction.MayValidateLater)
            return await TryAsync(reaction.Restore(), cancellation);
        var isRestored = !reaction.IsLarge && await TryAsync(reaction.Restore(), cancellation) is null;
        return isRestored ? null : await TryAsync(reaction.RestoreUnvalidated(), cancellation);
    }

    /// <summary>Runs statements as one transaction. Returns why the target refuses them; null if it does not.</summary>
    private async Task<string?> TryAsync(string sql, CancellationToken cancellation)
    {
        var limits = TextSettings.Local(("lock_timeout", LockTimeout), ("statement_timeout", "0"));
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var refusal = await database.TryAsync($"{limits}; {sql}", cancellation);
                return (refusal as PostgresException)?.MessageText ?? refusal?.Message;
            }
            catch (SinkUnavailableException e) when (IsAboutLocks(e.InnerException as PostgresException))
            {
                if (attempt == LockAttempts)
                    return "another session keeps the table locked";
            }
        }
    }

    private static bool IsAboutLocks(PostgresException? error) =>
        error?.SqlState is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected;

    private void Warn(string problem, string sql) => found(
        new Finding("not_restored", problem, $"remove the cause, and run this in the target: {sql};")
        { Severity = Severity.Hint });
}
