using System.CommandLine;
using Millrace.Broker.Io.Disk;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Core.Log;
using Millrace.Protocol.Encryption;

namespace Millrace.Commands.Logs;

/// <summary>The master key with which <c>log dump</c> and <c>log verify</c> read encrypted records.</summary>
internal static class LogKeys
{
    private const string Variable = "MILLRACE_ENCRYPTION_MASTER_KEY";

    public static Option<string?> Option() => new("--master-key-file")
    {
        Description = $"The master key, for encrypted records. By default {Variable}_FILE or {Variable}.",
        HelpName = "FILE",
    };

    /// <summary>Returns null if no master key is given.</summary>
    /// <exception cref="UsageException">The key cannot be read, or is not the directory's.</exception>
    public static BatchCipher? Cipher(string? file, IDisk disk)
    {
        try
        {
            return Master(file) is { } keys ? BatchCipher.ForReading(disk, keys) : null;
        }
        catch (Exception wrong) when (wrong is DataDirectoryException or MissingKeyException)
        {
            throw new UsageException(wrong.Message);
        }
    }

    /// <inheritdoc cref="Cipher"/>
    public static MasterKeys? Master(string? file)
    {
        try
        {
            return file is not null ? MasterKeySource.Read(file, "") : MasterKeySource.Read(
                Terminal.Variable(Variable + "_FILE") ?? "",
                Terminal.Variable(Variable) ?? "");
        }
        catch (DataDirectoryException wrong)
        {
            throw new UsageException(wrong.Message);
        }
    }
}
