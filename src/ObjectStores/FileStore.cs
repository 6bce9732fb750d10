using System.IO.Enumeration;
using Millrace.Base.Io;
using Millrace.Credentials.Http;
using static Millrace.ObjectStores.DurableFiles;

namespace Millrace.ObjectStores;

/// <summary>
/// A directory that the operator allows. Files are written under a hidden name, synced and renamed. An object with
/// versions is a directory with the files VERSION and VERSION.head. Renaming the head is the conditional write; a lock
/// would let a frozen process block its successor.
/// </summary>
/// <param name="checkKey">Throws for a key that may not be used; null if the keys are trusted.</param>
public sealed class FileStore(string root, IStoreContext context, Action<string>? checkKey = null) : IObjectStore
{
    private const string Head = ".head";

    /// <summary>The folder of uploads in progress, where those of a crashed process can be found again.</summary>
    private const string Uploads = ".uploads";

    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    public Task CheckAsync(string prefix, CancellationToken cancellation) => Run(prefix + "-", _ =>
        IsWritable(root) ? true : throw new UnauthorizedAccessException(), cancellation);

    public Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation) => Run(key, path =>
    {
        var (parent, temporary) = Prepare(path);
        try
        {
            Write(temporary, content);
            BusyFiles.Replace(temporary, path);
        }
        finally
        {
            File.Delete(temporary);
        }
        StableStorage.FlushDirectory(parent);
        return true;
    }, cancellation);

    public Task DeleteAsync(string key, CancellationToken cancellation) => Run(key, path =>
    {
        if (!File.Exists(path))
            return false;
        BusyFiles.Retry(() => File.Delete(path));
        StableStorage.FlushDirectory(Path.GetDirectoryName(path)!);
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

    public Task<bool> UploadAsync(string key, Stream content, bool overwrite, CancellationToken cancellation) =>
        Run(key, path =>
        {
            var temporary = NewUpload();
            try
            {
                using (var file = new FileStream(temporary, FileMode.CreateNew, FileAccess.Write))
                {
                    content.CopyTo(file);
                    file.Flush();
                    StableStorage.Flush(file.SafeFileHandle, temporary);
                }
                var (parent, _) = Prepare(path);
                if (overwrite)
                    BusyFiles.Replace(temporary, path);
                var isWritten = overwrite || TryLink(temporary, path);
                StableStorage.FlushDirectory(parent);
                return isWritten;
            }
            finally
            {
                File.Delete(temporary);
            }
        }, cancellation);

    public Task<byte[]?> DownloadAsync(string key, CancellationToken cancellation) =>
        Run(key, path => IfFound(() => File.ReadAllBytes(path)), cancellation);

    public Task<int?> ReadRangeAsync(
        string key, long position, ArraySegment<byte> destination, CancellationToken cancellation) =>
        Run(key, path => IfFound<int?>(() =>
        {
            using var file = File.OpenRead(path);
            file.Position = position;
            return file.ReadAtLeast(destination, destination.Count, throwOnEndOfStream: false);
        }), cancellation);

    public Task<DateTimeOffset?> StoredAtAsync(string key, CancellationToken cancellation) =>
        Run(key, BirthTimeOf, cancellation);

    public Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation) =>
        Run(prefix, _ =>
        {
            var objects = Walk(prefix[..(prefix.LastIndexOf('/') + 1)], prefix, page ?? "").Take(limit).ToList();
            return new ObjectPage(objects, objects.Count == limit ? objects[^1].Key : null);
        }, cancellation);

    public void Dispose()
    {
    }

    /// <summary>Returns null for a missing path. File.Exists would also take a failing disk for one.</summary>
    private static T? IfFound<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return default;
        }
    }

    /// <summary>The files below a folder whose keys have a prefix and follow a key, in order.</summary>
    private IEnumerable<(string Key, long Length)> Walk(string folder, string prefix, string after)
    {
        var entries = IfFound(() => new FileSystemEnumerable<string>(Path.Join(root, folder),
            (ref entry) => string.Concat(folder, entry.FileName, entry.IsDirectory ? "/" : ""),
            new EnumerationOptions { AttributesToSkip = 0, IgnoreInaccessible = false }).ToList()) ?? [];
        entries.RemoveAll(key => !key.StartsWith(prefix, StringComparison.Ordinal) || key == $"{Uploads}/");
        foreach (var key in entries.Order(StringComparer.Ordinal))
        {
            var follows = string.CompareOrdinal(key, after) > 0;
            if (key.EndsWith('/') && (follows || after.StartsWith(key, StringComparison.Ordinal)))
            {
                foreach (var below in Walk(key, prefix, after))
                    yield return below;
            }
            else if (follows && IfFound<long?>(() => new FileInfo(Path.Join(root, key)).Length) is { } length)
            {
                yield return (key, length);
            }
        }
    }

    /// <summary>Returns a path for an upload, and removes abandoned ones.</summary>
    private string NewUpload()
    {
        var folder = Directory.CreateDirectory(Path.Join(root, Uploads));
        var uploads = folder.GetFiles().Where(it => Guid.TryParseExact(it.Name, "N", out _));
        foreach (var file in uploads.Where(it => DateTime.UtcNow - it.LastWriteTimeUtc > AbandonedAfter))
            file.Delete();
        return Path.Join(folder.FullName, $"{Guid.NewGuid():N}");
    }

    private static string? Replace(string path, byte[] content, string version)
    {
        var next = Guid.NewGuid().ToString("N");
        Write(Path.Join(path, next), content);
        StableStorage.FlushDirectory(path);
        try
        {
            File.Move(Path.Join(path, version + Head), Path.Join(path, next + Head), overwrite: true);
        }
        catch (FileNotFoundException)
        {
            File.Delete(Path.Join(path, next));
            return null;
        }
        StableStorage.FlushDirectory(path);
        File.Delete(Path.Join(path, version));
        return next;
    }

    private static string? Create(string path, byte[] content)
    {
        var ((parent, temporary), version) = (Prepare(path), Guid.NewGuid().ToString("N"));
        Directory.CreateDirectory(temporary);
        Write(Path.Join(temporary, version), content);
        Write(Path.Join(temporary, version + Head), []);
        StableStorage.FlushDirectory(temporary);
        try
        {
            Directory.Move(temporary, path);
        }
        catch (IOException) when (Directory.Exists(path))
        {
            Directory.Delete(temporary, recursive: true);
            return null;
        }
        StableStorage.FlushDirectory(parent);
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
            StableStorage.FlushDirectory(above);
        }
        return (parent, Path.Join(parent, $".{Guid.NewGuid():N}.tmp"));
    }

    private Task<T> Run<T>(string key, Func<string, T> action, CancellationToken cancellation) => Task.Run(() =>
    {
        checkKey?.Invoke(key);
        if (!Directory.Exists(root))
            throw context.Refused($"the directory {root} does not exist", "create or mount it");
        try
        {
            return action(Path.Join(root, key));
        }
        catch (Exception e) when (e is UnauthorizedAccessException or PathTooLongException)
        {
            throw context.Refused($"cannot write below {root}: {e.Message}", e is PathTooLongException
                ? "use shorter names" : "let the user that runs Millrace write to the directory", e);
        }
    }, cancellation);
}
