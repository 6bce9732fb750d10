using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Machine;

/// <summary>What was durable on a node's disks at one moment. It shares nothing with them, and never changes.</summary>
/// <param name="Second">Null if the node has one data directory.</param>
internal sealed record NodeBackup(DirectoryBackup First, DirectoryBackup? Second, string? ClusterId);

/// <summary>One data directory of a <see cref="NodeBackup"/>.</summary>
internal sealed record DirectoryBackup(Uuid Id, SimDisk Disk);
