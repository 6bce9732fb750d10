using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Millrace.Base.Io;

/// <summary>Files and directories for their owner alone: by their mode, or on Windows by an access list.</summary>
public static class PrivateFiles
{
    public const UnixFileMode OfOwner = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Creates a directory with its parents. An existing directory keeps its permissions.</summary>
    public static void CreateDirectory(string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path, OfOwner | UnixFileMode.UserExecute);
            return;
        }

        // As on Unix, the parents get the usual permissions.
        var directory = new DirectoryInfo(path);
        directory.Parent?.Create();
        directory.Create(
            ForOwner<DirectorySecurity>(InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit));
    }

    /// <summary>Opens a file for unbuffered writes. An existing file keeps its permissions.</summary>
    /// <param name="unixMode">With <see cref="UnixFileMode.OtherRead"/>, Windows applies the directory's list.</param>
    public static FileStream Open(
        string path, FileMode mode, UnixFileMode unixMode = OfOwner, FileShare share = FileShare.Read)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.Write, Share = share, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = unixMode;
        }
        else if (!unixMode.HasFlag(UnixFileMode.OtherRead))
        {
            return new FileInfo(path).Create(mode, FileSystemRights.Write | FileSystemRights.ReadAttributes, share,
                bufferSize: 1, FileOptions.None, ForOwner<FileSecurity>(InheritanceFlags.None));
        }

        return new FileStream(path, options);
    }

    /// <summary>Takes an existing file away from all other users.</summary>
    public static void Restrict(string file)
    {
        if (OperatingSystem.IsWindows())
            new FileInfo(file).SetAccessControl(ForOwner<FileSecurity>(InheritanceFlags.None));
        else
            File.SetUnixFileMode(file, OfOwner);
    }

    [SupportedOSPlatform("windows")]
    private static T ForOwner<T>(InheritanceFlags inheritance)
        where T : FileSystemSecurity, new()
    {
        using var current = WindowsIdentity.GetCurrent();
        var list = new T();
        list.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        list.AddAccessRule(new FileSystemAccessRule(
            current.User!, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
        return list;
    }
}
