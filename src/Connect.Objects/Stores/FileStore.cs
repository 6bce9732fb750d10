using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Millrace.Connect.Config;

namespace Millrace.Connect.Objects.Stores;

/// <summary>
/// A directory that the operator allows. Files are written under a hidden name, synced and renamed. An object with
/// versions is a directory with the files VERSION and VERSION.head. Renaming the head is the conditional write; a lock
/// would let a frozen process block its successor.
/// </summary>
internal sealed class FileStore(string root, AllowedDirectories allowed) : IObjectStore
{
    private const string Head = ".head";

    public Task CheckAsync(string prefix, CancellationToken cancellation) => Run(prefix + "-", _ =>
        Access(Terminated(root), 2 /* W_OK */) == 0 ? true : throw new UnauthorizedAccessException(), cancellation);

    public Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation) => Run(key, path =>
    {
        var (parent, temporary) = Prepare(path);
        try
        {
            Write(temporary, content);
            File.Move(temporary, path, overwrite: true);
        }
        finally
        {
            File.Delete(temporary);
        }
        Sync(parent);
        return true;
    }, cancellation);

    public Task DeleteAsync(string key, CancellationToken cancellation) => Run(key, path =>
    {
        if (!File.Exists(path))
            return false;
        File.Delete(path);
        Sync(Path.GetDirectoryName(path)!);
        return true;
    }, cancellation);

    public Task<bool> ExistsAsync(string key, CancellationToken cancellation) =>
        Run(key, path => File.Exists(path), cancellation);

    public Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation) =>
        Run<(byte[] Content, string Version)?>(key, path => !Directory.Exists(path) ? null
            : Directory.GetFiles(path, "*" + Head) is [var head]
                ? (File.ReadAllBytes(head[..^Head.Length]), Path.GetFileNameWithoutExtension(head))
                : throw new IOException($"{path} is being changed by another task"), cancellation);

    public Task<string?> ReplaceAsync(string key, byte[] content, string? version, CancellationToken cancellation) =>
        Run(key, path => version is null ? Create(path, content) : Replace(path, content, version), cancellation);

    public void Dispose()
    {
    }

    private static string? Replace(string path, byte[] content, string version)
    {
        var next = Guid.NewGuid().ToString("N");
        Write(Path.Join(path, next), content);
        Sync(path);
        try
        {
            File.Move(Path.Join(path, version + Head), Path.Join(path, next + Head), overwrite: true);
        }
        catch (FileNotFoundException)
        {
            File.Delete(Path.Join(path, next));
            return null;
        }
        Sync(path);
        File.Delete(Path.Join(path, version));
        return next;
    }

    private static void Write(string path, ReadOnlySpan<byte> content)
    {
        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);
        RandomAccess.Write(file, content, 0);
        Sync(file, path);
    }

    /// <summary>.NET does not open directories.</summary>
    private static void Sync(string directory)
    {
        using var handle = new SafeFileHandle(Open(Terminated(directory), 0x80000 /* O_CLOEXEC */), ownsHandle: true);
        if (handle.IsInvalid)
            throw new IOException($"Cannot open {directory} to sync it");
        Sync(handle, directory);
    }

    /// <summary>.NET's own flush hides some of the errors.</summary>
    private static void Sync(SafeFileHandle handle, string path)
    {
        if (Fsync(handle) != 0)
            throw new IOException($"Cannot sync {path}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    private static byte[] Terminated(string path) => Encoding.UTF8.GetBytes(path + '\0');

    [DllImport("libc", EntryPoint = "open")]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Fsync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "access")]
    private static extern int Access(byte[] path, int mode);

    private static string? Create(string path, byte[] content)
    {
        var ((parent, temporary), version) = (Prepare(path), Guid.NewGuid().ToString("N"));
        Directory.CreateDirectory(temporary);
        Write(Path.Join(temporary, version), content);
        Write(Path.Join(temporary, version + Head), []);
        Sync(temporary);
        try
        {
            Directory.Move(temporary, path);
        }
        catch (IOException) when (Directory.Exists(path))
        {
            Directory.Delete(temporary, recursive: true);
            return null;
        }
        Sync(parent);
        return version;
    }

    /// <summary>Creates a path's directories durably, and returns a temporary name beside it.</summary>
    private static (string Parent, string Temporary) Prepare(string path)
    {
        var parent = Path.GetDirectoryName(path)!;
        if (!Directory.Exists(parent))
        {
            var (above, _) = Prepare(parent);
            Directory.CreateDirectory(parent);
            Sync(above);
        }
        return (parent, Path.Join(parent, $".{Guid.NewGuid():N}.tmp"));
    }

    private Task<T> Run<T>(string key, Func<string, T> action, CancellationToken cancellation) => Task.Run(() =>
    {
        var path = Path.Join(root, key);
        if (key.Split('/').Contains("..") || !allowed.Contains(path))
            throw new ConnectorException($"{path} is not in a directory that connectors may write to",
                $"check store.url and symbolic links; an operator can add a directory to {AllowedDirectories.Setting}");
        if (!Directory.Exists(root))
            throw new ConnectorException($"the directory {root} does not exist", "create or mount it");
        try
        {
            return action(path);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or PathTooLongException)
        {
            throw new ConnectorException($"cannot write below {root}: {e.Message}", e is PathTooLongException
                ? "use shorter names" : "let the user that runs Millrace write to the directory", e);
        }
    }, cancellation);
}
