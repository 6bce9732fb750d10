using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Admin;

/// <summary>
/// Handles UpdateFeatures (KIP-584), all or nothing. metadata.version cannot be downgraded, because an older format
/// cannot represent the log's contents.
/// </summary>
internal static class FeatureUpdates
{
    /// <summary>
    /// The quorum's feature, which has no metadata record. It is always 0, because etcd holds the voters.
    /// </summary>
    private const string KRaftVersion = "kraft.version";

    private const short MaxKRaftVersion = 1;

    /// <summary>Whether the update is an upgrade or a downgrade.</summary>
    private enum UpgradeType : sbyte
    {
        Upgrade = 1,
        SafeDowngrade = 2,
        UnsafeDowngrade = 3,
    }

    public static UpdateFeaturesResponse Update(
        UpdateFeaturesRequest request, FeaturesImage image, List<IMessage> records)
    {
        var decided = new List<IMessage>();
        foreach (var update in request.FeatureUpdates)
        {
            var type = update.AllowDowngrade ? UpgradeType.SafeDowngrade : (UpgradeType)update.UpgradeType;
            if (WhatIsWrong(update, type, image, request.ValidateOnly) is { } problem)
            {
                return new UpdateFeaturesResponse
                {
                    ErrorCode = ErrorCode.InvalidUpdateVersion,
                    ErrorMessage = $"Cannot set {update.Feature} to level {update.MaxVersionLevel}: {problem}.",
                };
            }

            if (update.Feature != KRaftVersion
                && update.MaxVersionLevel != image.Levels.GetValueOrDefault(update.Feature))
            {
                decided.Add(new FeatureLevelRecord
                {
                    Name = update.Feature,
                    FeatureLevel = update.MaxVersionLevel,
                });
            }
        }

        if (!request.ValidateOnly)
            records.AddRange(decided);
        return new UpdateFeaturesResponse { ErrorMessage = null };
    }

    private static string? WhatIsWrong(
        UpdateFeaturesRequest.FeatureUpdateKey update, UpgradeType type, FeaturesImage image, bool validateOnly)
    {
        var level = update.MaxVersionLevel;
        if (!Enum.IsDefined(type))
            return "the upgrade type is unknown";
        if (update.Feature == KRaftVersion)
        {
            return level is < 0 or > MaxKRaftVersion ? "the level is not supported"
                : level > 0 && !validateOnly ? "it stays 0, and a cluster's voters can be changed without it"
                : null;
        }

        if (!FeaturesImage.OfNewCluster.Levels.TryGetValue(update.Feature, out var max))
            return "the feature is unknown";
        if (level < 0 || level > max)
            return $"the supported levels are 0 to {max}";
        var current = image.Levels.GetValueOrDefault(update.Feature);
        if (level < current && type == UpgradeType.Upgrade)
            return $"the current level is {current}, so this must be requested as a downgrade";
        if (level > current && type != UpgradeType.Upgrade)
            return $"the current level is {current}, so this is not a downgrade";
        return level < current && update.Feature == FeaturesImage.MetadataVersion
            ? "the downgrade would lose metadata"
            : null;
    }
}
