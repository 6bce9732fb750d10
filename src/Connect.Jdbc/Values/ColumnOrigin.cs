using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>Where a target's column gets its values from, in a pipeline between two products.</summary>
/// <param name="UsualType">The type that the column gets without a cast rule.</param>
internal sealed record ColumnOrigin(ColumnDefinition Source, string UsualType)
{
    public Conversion Conversion { get; init; }

    /// <summary>The function of the column's rule, if it suits both types.</summary>
    public CastFunction Function { get; init; }

    /// <summary>For <see cref="Conversion.Inverse"/>: how the values have come from this column to the source's.
    /// </summary>
    public ColumnOrigin? There { get; init; }

    /// <summary>For <see cref="Conversion.Inverse"/>: the schema that they had then, if it is needed to read them.
    /// </summary>
    public Schema? Former { get; init; }

    /// <summary>Whether the target may have a value in another form than its event has.</summary>
    public bool IsConverted => Function != CastFunction.None
        || Conversion is not (Conversion.Plain or Conversion.Spatial or Conversion.Impossible);
}

/// <summary>How values pass from one product's type to another's. None changes a value's meaning.</summary>
internal enum Conversion
{
    Impossible,

    /// <summary>Both types have the same text for a value.</summary>
    Plain,

    /// <summary>Between booleans, integers, decimals and floats.</summary>
    Number,

    /// <summary>Between dates and timestamps. One without a zone is in UTC.</summary>
    Time,

    TimeToText,

    /// <summary>Between a uuid and its digits or bytes.</summary>
    Uuid,

    /// <summary>Between text and JSON.</summary>
    Json,

    /// <summary>Between text and its bytes.</summary>
    Utf8,

    SetToArray,

    /// <summary>From a geometry to PostgreSQL's point or path, which have no reference system.</summary>
    Coordinates,

    /// <summary>Between the geometries of MySQL and PostGIS.</summary>
    Spatial,

    /// <summary>On a way back: from the form that the way there has given a value, such as JSON for an array.</summary>
    Inverse,

    /// <summary>On a way back: to a decimal without a scale, less the zeros that the way there has added.</summary>
    Trimmed,
}
