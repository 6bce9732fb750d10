using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>An archive that is recorded again may come from a later program, and then proves nothing.</summary>
public sealed class RecordingTests
{
    [Fact]
    public void NoArchiveWasReplaced() =>
        FrozenFiles.AssertUnchanged(Recording.Archives, Directory.GetFiles(Recording.Archives, "*.tar.br"));
}
