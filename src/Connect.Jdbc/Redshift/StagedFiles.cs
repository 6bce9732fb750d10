using System.IO.Compression;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Jdbc.Redshift;

/// <summary>Brings a step's rows to Redshift as a file on S3. JSON keeps null, the empty string and any text apart.
/// </summary>
internal sealed class StagedFiles(JdbcSettings settings, S3Settings place, string owner) : IDisposable
{
    private readonly IObjectStore _bucket = S3Store.Open(place, new SinkStoreContext(settings.Context));
    private long _count;

    public Task CheckAsync(CancellationToken cancellation) => _bucket.CheckAsync(settings.StagingPrefix, cancellation);

    /// <summary>Uploads the rows, and returns the file's key. COPY reads by prefix, so no key begins another.</summary>
    public async Task<string> UploadAsync(Step step, CancellationToken cancellation)
    {
        using var file = new MemoryStream();
        Write(step, file);
        var key = $"{settings.StagingPrefix}/{owner}/{_count++}.json.gz";
        await _bucket.PutAsync(key, new ArraySegment<byte>(file.GetBuffer(), 0, (int)file.Length), cancellation);
        return key;
    }

    /// <summary>The statement that loads a file. Its parts are validated properties without quotation marks.</summary>
    public string Copy(string table, string key) => $"COPY {table} FROM 's3://{place.Bucket}/{key}' IAM_ROLE "
        + (settings.IamRole == "default" ? "default" : $"'{settings.IamRole}'")
        + $" FORMAT AS JSON 'auto' GZIP REGION '{place.Region}' COMPUPDATE OFF STATUPDATE OFF";

    public async Task DeleteAsync(string key, CancellationToken cancellation)
    {
        try
        {
            await _bucket.DeleteAsync(key, cancellation);
        }
        catch (SinkUnavailableException)
        {
            // A file that stays is never read again, and the bucket's lifecycle rule removes it.
        }
    }

    public void Dispose() => _bucket.Dispose();

    private static void Write(Step step, Stream file)
    {
        using var zip = new GZipStream(file, CompressionLevel.Fastest, leaveOpen: true);
        using var buffer = new BufferedStream(zip, 64 * 1024);
        var line = new JsonOutput();
        foreach (var row in step.Rows)
        {
            line.Clear();
            for (var i = 0; i < step.Columns.Count; i++)
            {
                line.Raw(i == 0 ? "{\"c"u8 : ",\"c"u8);
                line.Long(i);
                line.Raw("\":"u8);
                if (row.TextAt(i) is { } text)
                    line.String(text);
                else
                    line.Null();
            }
            line.Raw("}\n"u8);
            buffer.Write(line.Written);
        }
    }
}
