namespace Millrace.Broker;

/// <summary>The log directory, as reported to clients.</summary>
internal interface ILogDirectory
{
    /// <summary>The absolute path.</summary>
    string Path { get; }

    /// <summary>A word that differs for a copy of the directory's files, though not for a snapshot of its disk.
    /// </summary>
    string Fingerprint => "";

    /// <summary>Returns the volume's total and usable bytes; -1 if unknown.</summary>
    (long Total, long Usable) Space();

    /// <summary>Like <see cref="Space"/>, less the free space that the node's etcd member is about to take.</summary>
    (long Total, long Usable) UnclaimedSpace() => Space();
}
