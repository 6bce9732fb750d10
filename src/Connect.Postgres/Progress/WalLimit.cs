using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Progress;

/// <summary>Gives up a capture's slot before its WAL fills the source's disk. The slot's watch calls it.</summary>
internal sealed class WalLimit(ConnectorConfig config)
{
    public const string Near = "wal_limit_near";
    public const string Reached = "wal_limit";

    private const int DropAttempts = 20;
    private static readonly TimeSpan DropBackoff = TimeSpan.FromMilliseconds(50);

    private readonly string _slot = config[PostgresProperties.SlotName];
    private readonly long _maxBytes =
        JournalProperties.HasJournal(config.All) ? config[JournalProperties.MaxSourceLogBytes] : 0;
    private volatile bool _hasGivenUp;

    public bool IsSet => _maxBytes > 0;

    private string Limit => $"{_maxBytes / (double)(1 << 20):0.##} MiB (--max-source-wal)";

    private string GivenUp => $"replication slot {_slot} was given up, because it retained more WAL than {Limit}";

    /// <summary>The WAL that the server can still write before it or the capture gives the slot up.</summary>
    public long? SafeBytes(ReplicationSlot slot) =>
        IsSet ? Math.Min(slot.SafeWalSize ?? long.MaxValue, _maxBytes - slot.RetainedBytes) : slot.SafeWalSize;

    /// <summary>
    /// Names the limit as the cause of a dropped slot. A capture may give up its slot when it can store nothing, so
    /// after a restart only the size of the unread WAL suggests it.
    /// </summary>
    public Gap Explain(Gap gap, long unreadBytes)
    {
        if (!IsSet || gap.Name != "slot_dropped" || (!_hasGivenUp && unreadBytes < _maxBytes / 2))
            return gap;
        var missing = _hasGivenUp ? $"{GivenUp}: its changes can no longer be read"
            : $"{gap.Missing}. {unreadBytes >> 20} MiB of WAL are unread, and the slot is given up at {Limit}";
        return gap with { Name = Reached, Missing = missing };
    }

    /// <summary>Drops a slot that is over the limit. Returns what the status must show.</summary>
    public async Task<Finding?> EnforceAsync(
        NpgsqlConnection sql, ReplicationSlot? slot, CancellationToken cancellation)
    {
        if (slot is not null)
            _hasGivenUp = IsSet && slot.RetainedBytes > _maxBytes && slot.Database == sql.Database;
        if (_hasGivenUp && (slot is null || await TryDropAsync(sql, cancellation)))
            return new Finding(Reached, GivenUp, "resync the pipeline, unless --on-gap resync does");
        _hasGivenUp = false;
        return !IsSet || !(slot?.RetainedBytes > _maxBytes / 2) ? null : new Finding(Near,
            $"replication slot {_slot} retains more than half of {Limit}. At that limit it is given up, and the tables "
            + "must be copied again", "let the capture run and end the source's old transactions, or raise the limit");
    }

    /// <summary>Returns false if another client streams from the slot.</summary>
    private async Task<bool> TryDropAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < DropAttempts; attempt++)
        {
            try
            {
                await ReplicationSlot.DisconnectAsync(sql, _slot, $"millrace {config.Name}", cancellation);
                await ReplicationSlot.DropAsync(sql, _slot, cancellation);
                return true;
            }
            catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.ObjectInUse)
            {
                await Task.Delay(DropBackoff, cancellation);
            }
        }
        return false;
    }
}
