using System.CommandLine;
using Millrace.Broker.Io;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Core.Log;
using Millrace.Core.Log.Verification;
using Millrace.Core.Tiering;
using Millrace.Tiering;

namespace Millrace.Commands.Logs;

/// <summary><c>millrace log verify DIR</c>.</summary>
internal static class LogVerifyCommand
{
    /// <param name="stdout">Where documents go.</param>
    /// <param name="typed">The command's words on the command line.</param>
    public static Command Create(Func<Stream> stdout, string typed = "log verify")
    {
        var path = new Argument<string>("DIR")
        {
            Description = "A data directory, the folder of a partition, one file of it, or the URL of a remote store.",
        };
        var output = Answer.Option();
        var key = LogKeys.Option();
        var topic = new Option<string?>("--topic") { Description = "The only topic of a remote store to check." };
        var command = new DocumentedCommand(typed.Split(' ')[1],
            "Check the files of a data directory for corruption and consistency. Nothing is changed, and the directory "
            + "may be in use. Exit code 0: no errors; 1: errors were found, or DIR cannot be read; 2: DIR is not log "
            + "data.",
            $"millrace {typed} /var/lib/millrace", $"millrace {typed} data/orders-0 -o json",
            $"millrace {typed} file:///mnt/archive --topic orders")
        {
            path, key, topic, output,
        };
        command.SetAction((result, cancellation) => Failure.RunAsync(async () =>
        {
            var (place, keyFile) = (result.GetValue(path)!, result.GetValue(key));
            if (place.Contains("://", StringComparison.Ordinal))
                return await VerifyStoreAsync(place, result.GetValue(topic), keyFile, Report).WaitAsync(cancellation);
            if (result.GetValue(topic) is not null)
                return Failure.Usage("--topic is for a remote store. In a data directory, give a partition's folder.");
            if (LogLocation.Find(place, out var problem) is not { } location)
                return Failure.Usage(problem);
            var cipher = LogKeys.Cipher(keyFile, location.Disk);
            using var report = Report(place);
            return Verify(location, cipher, report);

            IVerificationReport Report(string name) => result.GetValue(output) is not AnswerForm.Table and var form
                ? new LogVerifyDocument(form, new EscapingWriter(new StreamWriter(stdout())))
                : new LogVerifyText(name);
        }));
        return command;
    }

    private static async Task<int> VerifyStoreAsync(
        string url, string? topic, string? keyFile, Func<string, IVerificationReport> newReport)
    {
        using var store = LocationOf(url).Open();
        using var report = newReport(store.Url);
        var findings = new Findings(report.Finding);
        var verifier = new RemoteVerifier(new RemoteObjects(store), Randomness.Machine, findings, report.Progress)
        {
            MasterKeys = LogKeys.Master(keyFile),
            Topic = topic,
        };
        await verifier.RunAsync();
        if (verifier.Summary.Partitions == 0 && findings.Errors == 0)
            return Failure.Usage($"{store.Url} has no records of {topic ?? "any topic"}. Check the prefix.");
        report.Summary(verifier.Summary, findings);
        return findings.Errors > 0 ? ExitCode.Failure : ExitCode.Success;
    }

    private static RemoteLocation LocationOf(string url)
    {
        try
        {
            return RemoteLocation.Parse(url);
        }
        catch (FormatException wrong)
        {
            throw new UsageException($"The store's URL: {wrong.Message}.");
        }
    }

    private static int Verify(LogLocation location, BatchCipher? cipher, IVerificationReport report)
    {
        var file = location.FilePath;
        long errors = 0;
        var verifier = new DirectoryVerifier(location.Disk, location.IsInUse, finding =>
        {
            if (file is not null && finding.File != file)
                return;
            errors += finding.Severity == Severity.Error ? 1 : 0;
            report.Finding(finding);
        }, report.Progress)
        {
            Cipher = cipher,
        };
        if (location.Folder is null)
            verifier.RunAll();
        else
            verifier.RunPartition(location.Folder, OnlySegment(location.File));
        report.Summary(verifier.Summary, verifier.Findings);
        return errors > 0 ? ExitCode.Failure : ExitCode.Success;
    }

    /// <summary>
    /// The base offset of the file's segment, so that other segments are skipped; -1 for all segments.
    /// </summary>
    private static long OnlySegment(string? file) =>
        file is not null && LogFileName.Parse(file) is
        {
            Kind: LogFileKind.Log or LogFileKind.OffsetIndex or LogFileKind.TimeIndex or LogFileKind.TransactionIndex,
        } name
            ? name.Offset
            : -1;
}

/// <summary>Receives a verification's findings as they occur.</summary>
internal interface IVerificationReport : IDisposable
{
    void Finding(Finding finding);

    void Progress(VerificationSummary summary);

    void Summary(VerificationSummary summary, Findings findings);
}
