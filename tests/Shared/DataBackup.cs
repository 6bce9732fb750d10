namespace Millrace.Shared;

/// <summary>A copy of a data directory, which can replace that directory or another one later.</summary>
internal sealed class DataBackup : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-backup-");

    private string Copy => Path.Combine(_folder.FullName, "data");

    /// <summary>The node must be stopped or frozen, so that the copy is of one moment.</summary>
    public static async Task<DataBackup> Of(string directory)
    {
        var backup = new DataBackup();
        try
        {
            await ChildProcess.Run("", "cp", "-a", "--sparse=always", directory, backup.Copy);
            return backup;
        }
        catch
        {
            backup.Dispose();
            throw;
        }
    }

    /// <summary>Replaces the directory of a node that does not run.</summary>
    public async Task RestoreTo(string directory)
    {
        if (Directory.Exists(directory))
            Directory.Delete(directory, recursive: true);
        await ChildProcess.Run("", "cp", "-a", Copy, directory);
    }

    /// <summary>Replaces one file or folder in the directory of a node that does not run.</summary>
    public async Task RestoreTo(string directory, string name)
    {
        await ChildProcess.Run("", "rm", "-r", Path.Combine(directory, name));
        await ChildProcess.Run("", "cp", "-a", Path.Combine(Copy, name), Path.Combine(directory, name));
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
