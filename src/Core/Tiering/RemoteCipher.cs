using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Encryption;

namespace Millrace.Core.Tiering;

/// <summary>
/// The data keys of a partition in the store. They are in its manifest and belong to no node, so whoever has the master
/// key can read the partition, and a new master key needs no segment rewritten.
/// </summary>
internal static class RemoteCipher
{
    /// <summary>Returns the cipher, which encrypts with the last key; null if there are no keys.</summary>
    /// <exception cref="MissingKeyException">The master keys do not unwrap a key.</exception>
    public static BatchCipher? Open(IReadOnlyList<byte[]> wrapped, MasterKeys? master, IRandomness randomness) =>
        wrapped.Count == 0 ? null : BatchCipher.Of(Unwrap(wrapped, master), master!, randomness);

    /// <summary>
    /// Returns the keys under the current master key, with a new one if the last is too old; null if that is no change.
    /// </summary>
    /// <exception cref="MissingKeyException">The master keys do not unwrap a key.</exception>
    public static IReadOnlyList<byte[]>? Renew(
        IReadOnlyList<byte[]> wrapped, MasterKeys? master, IRandomness randomness, Instant now, long rotationMs)
    {
        if (master is null)
            throw new MissingKeyException("The topic is encrypted. Set encryption.master.key.file on this node.");
        DataKey[] keys = Unwrap(wrapped, master);
        bool IsDue() => keys.Length == 0 || keys[^1].Created + rotationMs <= now;
        if (!IsDue() && wrapped.All(key => MasterKeys.IdOf(key) == master.CurrentId))
            return null;
        while (IsDue())
            keys = [.. keys.Append(DataKeys.New(now, randomness)).DistinctBy(key => key.Id)];
        return [.. keys.Select(key => DataKeys.Wrap(key, master, randomness))];
    }

    private static DataKey[] Unwrap(IReadOnlyList<byte[]> wrapped, MasterKeys? master) =>
    [
        .. wrapped.Select(key => DataKeys.Unwrap(key, master) ?? throw new MissingKeyException(
            $"The records in remote storage need the master key {MasterKeys.IdOf(key)}. Add it to "
            + "encryption.master.key.file on every node.")),
    ];
}
