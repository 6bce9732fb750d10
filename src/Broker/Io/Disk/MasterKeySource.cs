using System.Security.Cryptography;
using System.Text;
using Millrace.Base.Config;
using Millrace.Base.Io;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Protocol.Encryption;

namespace Millrace.Broker.Io.Disk;

/// <summary>Reads master keys from where the settings say, and creates files of them.</summary>
internal static class MasterKeySource
{
    private const int MaxFileBytes = 64 * 1024;
    private const string Remedy = "Create a key with: millrace security key FILE";

    /// <summary>Returns null if no master key is configured.</summary>
    /// <exception cref="DataDirectoryException">The keys are configured and cannot be read.</exception>
    public static MasterKeys? Read(BrokerSettings settings)
    {
        var keys = Read(settings[EncryptionConfigs.MasterKeyFile], settings[EncryptionConfigs.MasterKey]);
        return keys is null && EncryptionConfigs.IsOn(settings.Find(EncryptionConfigs.EnableAll, out _))
            ? throw new DataDirectoryException(
                $"{EncryptionConfigs.EnableAll}=true needs {EncryptionConfigs.MasterKeyFile}. {Remedy}")
            : keys;
    }

    /// <summary>Reads the keys from a file or from their text; the other one is empty. Null if both are.</summary>
    /// <exception cref="DataDirectoryException">The keys cannot be read.</exception>
    public static MasterKeys? Read(string file, string text)
    {
        if (file.Length > 0 && text.Length > 0)
        {
            throw new DataDirectoryException(
                $"{EncryptionConfigs.MasterKeyFile} and {EncryptionConfigs.MasterKey} are both set: keep one.");
        }

        try
        {
            return file.Length > 0 ? MasterKeys.Parse(TextOf(file)) : text.Length > 0 ? MasterKeys.Parse(text) : null;
        }
        catch (FormatException wrong)
        {
            var place = file.Length > 0 ? $"The master key file {file}" : EncryptionConfigs.MasterKey;
            throw new DataDirectoryException($"{place} can't be used: {wrong.Message}. {Remedy}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The setting may hold a key by mistake, which the system's message would quote.
            var isKey = file.Length is 44 or 64 && !file.Contains('.') && !Path.Exists(Path.GetDirectoryName(file));
            throw new DataDirectoryException($"{EncryptionConfigs.MasterKeyFile} can't be read: "
                + (isKey ? "there is no such file." : failure.Message) + " Restore the file, or correct the setting.");
        }
    }

    /// <summary>Reads the keys and checks that they open the data directories, without changing them.</summary>
    /// <exception cref="DataDirectoryException">The directory has encrypted data that needs another key.</exception>
    public static MasterKeys? ReadFor(string[] directories, BrokerSettings settings)
    {
        var keys = Read(settings);
        foreach (var directory in directories)
        {
            try
            {
                if (File.Exists($"{directory}/{DataKeys.FileName}") || File.Exists($"{directory}/{DataKeys.CopyName}"))
                    DataKeys.Read(new ReadOnlyDisk(directory), keys, out _);
            }
            catch (MissingKeyException missing)
            {
                throw new DataDirectoryException($"The data directory {directory} holds encrypted topics, and was left "
                    + $"unchanged: {missing.Message}");
            }
            catch (IOException) when (directory != directories[0])
            {
                // A further directory that cannot be read goes offline, and the node starts without it.
            }
        }

        return keys;
    }

    public static string NewKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(MasterKeys.KeySize));

    /// <summary>Replaces a file of keys atomically and durably. Only its owner may read it.</summary>
    public static void Write(string file, string text)
    {
        var temporary = file + ".tmp";
        File.Delete(temporary);
        using (var stream = PrivateFiles.Open(temporary, FileMode.CreateNew))
        {
            stream.Write(Encoding.UTF8.GetBytes(text));
            StableStorage.Flush(stream.SafeFileHandle, temporary);
        }

        BusyFiles.Replace(temporary, file);
        StableStorage.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
    }

    private static string TextOf(string file)
    {
        using var stream = File.OpenRead(file);
        var bytes = new byte[MaxFileBytes + 1];
        var length = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return length > MaxFileBytes
            ? throw new FormatException($"it is larger than {MaxFileBytes} bytes")
            : SettingsText.Decode(bytes[..length]);
    }
}
