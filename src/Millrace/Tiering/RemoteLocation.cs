using Millrace.Base.Config;
using Millrace.Base.Io;
using Millrace.ObjectStores;

namespace Millrace.Tiering;

/// <summary>A parsed remote.log.storage.url: a bucket, a prefix, and in its query the properties of a sink.</summary>
internal sealed class RemoteLocation : SettingValues
{
    /// <summary>A shared access signature is a query itself, so it takes the rest of the URL as it is.</summary>
    private const string SasToken = "azblob.sas.token";

    /// <summary>Separates the parts of a <see cref="Place"/>. Places are stored, so it must not change.</summary>
    private const string PlaceSeparator = " at ";

    private const string Forms =
        "must be s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, gs://BUCKET/PREFIX or file:///DIRECTORY";

    private readonly Dictionary<string, string> _given = [];

    /// <summary>Null for a directory.</summary>
    private readonly StoreKind? _kind;

    private RemoteLocation(string url, StoreKind? kind) => (Url, _kind) = (url, kind);

    /// <summary>The URL without its query, and so without secrets.</summary>
    public string Url { get; }

    /// <summary>What all keys start with: empty, or a path that ends with a slash.</summary>
    public string Prefix { get; private init; } = "";

    /// <summary>The path of a file:// store; null for the others.</summary>
    public string? Directory { get; private init; }

    /// <summary>What tells the prefix from a copy: the URL with its endpoint and account, and without secrets.
    /// </summary>
    public string Place => Directory is not null ? $"file://{Directory}" : Url + string.Concat(
        from name in (string[])[S3Properties.StoreUrl, "azblob.account.name"]
        where _given.GetValueOrDefault(name, "").Length > 0
        select PlaceSeparator + NormalEndpoint(_given[name]));

    public bool IsPlainHttp =>
        _given.GetValueOrDefault(S3Properties.StoreUrl, "").StartsWith("http:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Validates a URL without contacting the store.</summary>
    /// <exception cref="FormatException">It is invalid. The message quotes no secret.</exception>
    public static RemoteLocation Parse(string url)
    {
        var (place, query) = url.Split('?', 2) is [var before, var after] ? (before, after) : (url, "");
        if (place.TrimEnd('/').Split("://", 2) is not [var scheme, var path])
            throw new FormatException(Forms);
        return scheme.ToLowerInvariant() switch
        {
            "s3" => OfBucket(new S3Kind(), "s3", path, query),
            "azure" => OfBucket(new AzureKind(), "azure", path, query),
            "gs" => OfBucket(new GcsKind(), "gs", path, query),
            "file" => OfDirectory(Uri.UnescapeDataString(path), query),
            _ => throw new FormatException(Forms),
        };
    }

    /// <summary>Whether another <see cref="Place"/> leads to this directory through symbolic links.</summary>
    public bool IsSameDirectory(string place) => Directory is not null && place.Split("://", 2) is ["file", var path]
        && System.IO.Directory.Exists(path) && WithoutLinks(path) == WithoutLinks(Directory);

    /// <summary>Another <see cref="Place"/> with this login; null unless it has the same kind and endpoint.</summary>
    public RemoteLocation? Beside(string place)
    {
        var url = Directory is null ? place.Split(PlaceSeparator)[0] : place;
        if (url.Split("://")[0] != Url.Split("://")[0])
            return null;
        var query = from pair in _given
                    where pair.Key != _kind?.Bucket.Name && pair.Key != SasToken
                    select $"{pair.Key}={Uri.EscapeDataString(pair.Value)}";
        var token = _given.TryGetValue(SasToken, out var given) ? $"&{SasToken}={given}" : "";
        try
        {
            var other = Parse(Directory is null ? $"{url}?{string.Join('&', query)}{token}" : url);
            return other.Place == place ? other : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>Returns the store, which connects when it is first used.</summary>
    public RemoteStore Open() => Open(RemoteContext.Instance);

    public RemoteStore Open(RemoteContext context) => new(Url, Prefix, async cancellation => _kind is null
        ? new FileStore(Directory!, context)
        : await _kind.OpenAsync(this, _given.Keys, context, cancellation));

    public override string TextOf(ConfigDefinition setting) => _given.GetValueOrDefault(setting.Name, setting.Default!);

    /// <summary>Leaves out a login and a default port, and has the scheme and the host in lower case.</summary>
    private static string NormalEndpoint(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url)
        ? $"{url.Scheme}://{url.Authority}{url.AbsolutePath.TrimEnd('/')}"
        : text;

    private static string WithoutLinks(string path)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (Path.GetDirectoryName(path) is not { } parent)
            return path;
        parent = WithoutLinks(parent);
        var entry = new DirectoryInfo(Path.Combine(parent, Path.GetFileName(path)));
        return entry is { Exists: true, LinkTarget: { } target }
            ? WithoutLinks(Path.GetFullPath(target, parent))
            : entry.FullName;
    }

    private static RemoteLocation OfDirectory(string path, string query)
    {
        var local = LocalPaths.OfUrl(path);
        if (!Path.IsPathFullyQualified(local) || path.Any(char.IsControl) || query.Length > 0)
            throw new FormatException("a directory is an absolute path without a query, such as file:///mnt/archive");
        return new RemoteLocation($"file://{path}", null) { Directory = Path.GetFullPath(local) };
    }

    private static RemoteLocation OfBucket(StoreKind kind, string scheme, string path, string query)
    {
        var parts = path.Split('/');
        if (!parts.All(IsName))
        {
            throw new FormatException("the bucket and each folder of the prefix must have only letters, digits, dots, "
                + "underscores and hyphens; an endpoint and credentials follow a '?', as in ?store.url=https://HOST");
        }
        var location = new RemoteLocation($"{scheme}://{path}", kind)
        {
            Prefix = string.Concat(parts.Skip(1).Select(folder => folder + '/')),
        };
        location.Set(kind.Bucket, parts[0]);
        location.ReadQuery(query, [.. kind.Properties]);
        kind.Check(location, RemoteContext.Instance);
        return location;

        static bool IsName(string part) => part is not ("" or "." or "..")
            && part.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');
    }

    private void ReadQuery(string query, List<ConfigDefinition> properties)
    {
        if (query.Split($"{SasToken}=", 2) is [var others, var token])
            query = $"{others}{SasToken}={Uri.EscapeDataString(token)}";
        foreach (var (index, pair) in query.Split('&', StringSplitOptions.RemoveEmptyEntries).Index())
        {
            // An unknown name may be the rest of a secret that has an ampersand, so it is not shown.
            if (pair.Split('=', 2) is not [var name, var value]
                || properties.Find(it => it.Name == name) is not { } key)
            {
                throw new FormatException($"part {index + 1} of the query must be NAME=VALUE, with %26 for an '&', and "
                    + $"one of the names {string.Join(", ", properties.Where(it => !_given.ContainsKey(it.Name)))}");
            }
            Set(key, key.Normalize(Uri.UnescapeDataString(value)));
        }
        if (properties.Find(it => it.Required && TextOf(it).Length == 0) is { } missing)
            throw new FormatException($"the query must give {missing}");
    }

    private void Set(ConfigDefinition property, string value)
    {
        if (property.WhatIsWrong(value) is { } problem)
            throw new FormatException($"{property} {problem}");
        if (!_given.TryAdd(property.Name, value))
            throw new FormatException($"{property} is given twice");
    }
}
