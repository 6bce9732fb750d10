using System.Text.Json;
using Millrace.Base.Io;

namespace Millrace.Demo.Playgrounds;

/// <summary>
/// What a data directory stores about the databases of <c>up --sample</c>. They are in a temporary directory, because
/// PostgreSQL may have to run as a user that cannot reach the data directory.
/// </summary>
/// <param name="Marker">A file in that directory. Other users cannot learn its name, so a directory that one of them
/// creates under the same name after a reboot is never used.</param>
/// <param name="Port">PostgreSQL's port, which the URLs of pipelines have.</param>
internal sealed record SampleLink(string Marker, int Port)
{
    public string Folder() => Path.GetDirectoryName(Marker)!;

    public static SampleLink Create(string file, int port)
    {
        var link = new SampleLink(Path.Combine(Guard.NewDirectory("millrace-sample-"), $"{Guid.NewGuid()}"), port);
        File.WriteAllText(link.Marker, "");
        File.WriteAllText(file, JsonSerializer.Serialize(link));
        PrivateFiles.Restrict(file);
        return link;
    }

    /// <summary>Returns null if the file or the databases are gone.</summary>
    public static SampleLink? Read(string file)
    {
        try
        {
            var link = JsonSerializer.Deserialize<SampleLink>(File.ReadAllText(file));
            return File.Exists(link?.Marker) ? link : null;
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            return null;
        }
    }
}
