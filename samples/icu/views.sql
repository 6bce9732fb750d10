-- A monitor's clock can be wrong and its readings delayed, so the server's time of arrival orders the alerts.
CREATE STREAM vitals (
    bed text NOT NULL, pulse int, spo2 int, taken timestamptz,
    received AS _timestamp,
    WATERMARK FOR received AS received - INTERVAL '1 second'
) WITH (idle_timeout = '2 seconds');

-- The latest reading of each bed. One from the future counts as taken at its arrival.
CREATE MATERIALIZED VIEW beds AS
SELECT bed, pulse, spo2, taken, received
FROM (
    SELECT *, row_number() OVER (PARTITION BY bed ORDER BY least(taken, received) DESC) AS n FROM vitals
) readings
WHERE n = 1;

CREATE VIEW checked AS
SELECT *, pulse > 130 OR spo2 < 90 AS is_critical FROM vitals;

-- One alert when a bed crosses a threshold, and one when its monitor has been silent for five seconds.
CREATE MATERIALIZED VIEW alerts AS
SELECT bed, received AS raised, 'threshold' AS kind, concat('pulse ', pulse, ', SpO2 ', spo2, '%') AS detail
FROM (SELECT *, lag(is_critical) OVER (PARTITION BY bed ORDER BY received) AS was_critical FROM checked) readings
WHERE is_critical AND was_critical IS NOT TRUE
UNION ALL
SELECT bed, window_end, 'silence', 'no reading for 5 seconds'
FROM ABSENT(TABLE vitals PARTITION BY bed, DESCRIPTOR(received), INTERVAL '5' SECOND);
