namespace Millrace.Schemas.Types;

/// <summary>What a value means, whatever its representation in a record or in a target.</summary>
public enum LogicalKind
{
    String,
    Boolean,
    Integer,
    Float,
    Decimal,
    Bytes,
    Bits,
    Date,
    Time,

    /// <summary>A time of day with an offset.</summary>
    ZonedTime,

    /// <summary>A date and time without an offset.</summary>
    Timestamp,

    /// <summary>A date and time with an offset.</summary>
    ZonedTimestamp,

    /// <summary>A length of time without months or days.</summary>
    Duration,

    /// <summary>Months, days and a time.</summary>
    Interval,
    Uuid,

    /// <summary>Text that holds a JSON document.</summary>
    Json,
    Xml,

    /// <summary>A type of PostGIS or its like, given as well-known binary.</summary>
    Geometry,

    /// <summary>One of PostgreSQL's own geometric types.</summary>
    Shape,
    Vector,
    Array,
    Map,
    Struct,

    /// <summary>A target's type that no schema has. The target parses the value's text.</summary>
    Other,
}
