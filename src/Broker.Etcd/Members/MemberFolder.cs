using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Millrace.Base.Io;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Etcd.Tunnels;
using Millrace.Broker.Io.Disk;
using Millrace.Core.Log;

namespace Millrace.Broker.Etcd.Members;

/// <summary>How far a voter has come in becoming an etcd member.</summary>
internal enum Phase
{
    /// <summary>This disk has never voted.</summary>
    Empty,

    /// <summary>This disk is one of the founders, and etcd has not yet created its log.</summary>
    Founding,

    /// <summary>The cluster has added this disk as a new member, and etcd has not yet created its log.</summary>
    Joining,

    Member,
}

/// <summary>The stored state of a voter. <see cref="Greeting"/> describes the fields.</summary>
internal sealed record MemberState(Phase Phase, string Disk, string Founders);

/// <summary>
/// The folder with a member's state, etcd's data and the unix sockets. It is inside the metadata log's folder, because
/// Kafka refuses a data directory with a folder that is not a partition's. Only the owner may enter it.
/// <para>1. A state is durable before another node can see it.</para>
/// <para>2. A member that has lost etcd's log gets a new disk id, so it never votes again as the same member.</para>
/// <para>3. A copy of the folder is never used: its data is moved aside, and the voter starts as an empty one.</para>
/// </summary>
internal sealed partial class MemberFolder : IDisposable
{
    public const string Name = "__cluster_metadata-0/etcd";
    public const string ClientSocket = "client:0";
    public const string Data = "data";
    private const string StateFile = "member-state";
    private const int ReadOnlyCloseOnExec = 0x80000;

    private readonly FileDisk _disk;
    private readonly SafeFileHandle _handle;
    private volatile MemberState _state = new(Phase.Empty, "", "");

    /// <exception cref="IOException">The folder cannot be used.</exception>
    public MemberFolder(string dataDirectory)
    {
        Path = System.IO.Path.GetFullPath(System.IO.Path.Combine(dataDirectory, Name));
        var parent = Directory.CreateDirectory(System.IO.Path.GetDirectoryName(Path)!).FullName;
        PrivateFiles.CreateDirectory(Path);
        _disk = new FileDisk(parent);
        _disk.FlushDirectory("..");
        _disk.FlushDirectory(".");
        if (_disk.Exists(Restarts.WithoutEtcd) || FolderOrigin.IsCopy(Path))
            MoveDataAside();
        Load();
        RecordOrigin();
        _handle = new SafeFileHandle(Open(Path, ReadOnlyCloseOnExec), ownsHandle: true);
    }

    public string Path { get; }

    public MemberState State => _state;

    /// <summary>Whether etcd has created its log, which it does atomically.</summary>
    public bool HasLog => Directory.Exists($"{Path}/{Data}/member/wal");

    /// <summary>The socket for a voter's peer traffic. etcd wants the form of a host and a port.</summary>
    public static string PeerSocket(int node) => $"node{node}:0";

    public static string PeerUrl(int node) => $"unix://{PeerSocket(node)}";

    /// <summary>A socket's address. It goes through the open folder, because an address has at most 108 bytes.
    /// </summary>
    public UnixDomainSocketEndPoint Address(string socket) =>
        new($"/proc/self/fd/{_handle.DangerousGetHandle()}/{socket}");

    public void Save(MemberState state)
    {
        DiskFiles.WriteAtomically(_disk, $"etcd/{StateFile}", $"{state.Phase}\n{state.Disk}\n{state.Founders}\n");
        _state = state;
    }

    /// <summary>Makes the state agree with etcd's files. Call it while etcd does not run.</summary>
    public void Reconcile()
    {
        if (State.Phase == Phase.Empty ? Directory.Exists($"{Path}/{Data}") : !HasLog && State.Phase != Phase.Founding)
            Discard();
        else if (HasLog && State.Phase != Phase.Member)
            Save(State with { Phase = Phase.Member });
    }

    /// <summary>Deletes the member's data and takes a new disk id.</summary>
    public void Discard()
    {
        Save(new MemberState(Phase.Empty, Guid.NewGuid().ToString("N"), ""));
        if (Directory.Exists($"{Path}/{Data}"))
            Directory.Delete($"{Path}/{Data}", recursive: true);
    }

    /// <summary>
    /// Like <see cref="Discard"/>, but keeps the data. Only the latest former data is kept, because the node's own log
    /// has the same metadata.
    /// </summary>
    public void MoveDataAside()
    {
        var aside = $"{Path}/{Data}-replaced";
        if (HasLog)
        {
            if (Directory.Exists(aside))
                Directory.Delete(aside, recursive: true);
            Directory.Move($"{Path}/{Data}", aside);
        }

        Discard();
        _disk.Delete(Restarts.WithoutEtcd);
        _disk.FlushDirectory(".");
    }

    public void Dispose()
    {
        _handle.Dispose();
        _disk.CloseIdle();
    }

    private void RecordOrigin()
    {
        try
        {
            if (FolderOrigin.Record(Path) is var (name, text))
                DiskFiles.WriteAtomically(_disk, $"etcd/{name}", text);
        }
        catch (DiskFullException)
        {
            // A node must start on a full disk too. The next start tries again.
        }
    }

    private void Load()
    {
        var file = $"{Path}/{StateFile}";
        if (!File.Exists(file) && !HasLog)
        {
            Discard();
            return;
        }

        _state = File.Exists(file) && File.ReadAllLines(file, Encoding.UTF8) is [var phase, var disk, var founders]
            && Enum.TryParse<Phase>(phase, out var parsed) && disk.Length > 0
            ? new MemberState(parsed, disk, founders)
            : throw new IOException(
                $"{file} is missing or damaged. While the other voters run, move {Path} aside and start this node.");
        Reconcile();
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);
}
