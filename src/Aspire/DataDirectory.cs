using Aspire.Hosting.ApplicationModel;
using static System.IO.Path;

namespace Millrace.Aspire;

/// <summary>Where a server stores its data.</summary>
/// <param name="given">Null for a temporary directory.</param>
internal sealed class DataDirectory(string? given, string appHost) : IResourceAnnotation
{
    public string Path { get; } =
        given is null ? Directory.CreateTempSubdirectory("millrace-aspire-").FullName : GetFullPath(given, appHost);

    public bool IsTemporary => given is null;

    public void DeleteIfTemporary()
    {
        try
        {
            if (IsTemporary)
                Directory.Delete(Path, recursive: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The server has not ended yet, so its files are left to the system's cleanup.
        }
    }
}
