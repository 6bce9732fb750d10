using Millrace.Backups.Stored;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Protocol.Messages;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Sessions;
using Millrace.Web.Sql;

namespace Millrace.Restoring;

/// <summary>
/// Tiers the topics of SQL views. A view continues after a restore if its result and its state are both restored, and
/// is computed again if neither is. With only the result, it would publish its rows twice.
/// </summary>
internal sealed class ViewTiering(SqlHosting sql, RequestRouter router, Action<Notice> log)
{
    private static readonly string Setting = TopicConfigs.RemoteStorageEnable;

    /// <summary>Returns whether the image lacks a setting, so that a point of that image is of no use.</summary>
    public async Task<bool> ExtendAsync(ClusterImage image, CancellationToken cancellation)
    {
        if (image.Find(CatalogTopic.Name) is null)
            return false;
        var views = await sql.Engine.ViewTopicsAsync(cancellation);
        var missing = views.Where(NeedsTiering).SelectMany(view => new[] { view.Output, view.Changelog }).Distinct()
            .Where(IsUndecided).ToList();
        if (missing.Count == 0)
            return false;
        var change = new IncrementalAlterConfigsRequest();
        foreach (var topic in missing)
        {
            change.Resources.Add(new()
            {
                ResourceType = (sbyte)ConfigResource.Topic,
                ResourceName = topic,
                Configs = [new() { Name = Setting, Value = "true" }],
            });
        }

        var response = await router.ControllerAsync(
            new Request<IncrementalAlterConfigsResponse>(ApiKey.IncrementalAlterConfigs, change, 1, _ => default),
            cancellation);
        response.Responses.ForEach(result => ClusterException.Check(result.ErrorCode, result.ResourceName));
        log.Info($"These topics of views are now tiered, for the backup: {string.Join(", ", missing).As("topics")}");
        return true;

        bool IsUndecided(string topic) => image.Find(topic)?.Configs.ContainsKey(Setting) == false;

        bool IsUploading(string topic) => image.Find(topic) is { IsUploading: true };

        bool NeedsTiering(ViewTopics view) =>
            IsUploading(view.Output) || (view.OwnsOutput && IsUndecided(view.Output) && view.Inputs.All(IsUploading));
    }
}
